# SPDX-License-Identifier: Apache-2.0
# For a Sidekiq process, which finds its server through the Sentinels at the ports in PORTS. It gives
# itself jobs that count at KEY, and prints each count that was acknowledged.
require 'sidekiq'

class Count
  include Sidekiq::Worker

  def perform
    puts(Sidekiq.redis { |redis| redis.incr(ENV.fetch('KEY')) })
  end
end

def produce
  Count.perform_async
rescue Redis::BaseError => e
  warn e.inspect
end

$stdout.sync = true
Sidekiq.logger = Sidekiq::Logger.new($stderr, level: :warn)
Sidekiq.configure_server do |config|
  sentinels = ENV.fetch('PORTS').split.map { |port| { host: '127.0.0.1', port: port.to_i } }
  config.redis = { url: 'redis://mymaster', sentinels: sentinels, role: :master, network_timeout: 1 }
  config.on(:startup) do
    Thread.new do
      loop do
        produce
        sleep 0.05
      end
    end
  end
end
