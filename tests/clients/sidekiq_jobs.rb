# SPDX-License-Identifier: Apache-2.0
# Sidekiq with its default settings. The workers load this file, too.
# Prints "ok NAME" or "failed NAME: why". Arguments: the ports of three nodes.
require 'sidekiq'
require 'sidekiq/api'
require 'tempfile'

class Note
  include Sidekiq::Worker

  def perform(ledger, number)
    File.write(ledger, "#{number}\n", mode: 'a')
  end
end

COUNT = 200
SCHEDULED = 20
PATIENCE = 90
PAUSE = 0.08 # Between two jobs of a producer, so that workers wait for them.

def use(port)
  ENV['REDIS_URL'] = "redis://127.0.0.1:#{port}"
end

def await(what, log)
  deadline = Time.now + PATIENCE
  until yield
    check(log)
    raise "not in time: #{what}" if Time.now > deadline

    sleep 0.1
  end
end

# A worker survives most errors, and only logs them.
def check(log)
  errors = File.readlines(log.path).grep(/ERROR|CommandError/)
  raise errors.first unless errors.empty?
end

def produce(port, ledger, first)
  fork do
    use(port)
    first.step(COUNT - 1, 2) do |n|
      n < SCHEDULED ? Note.perform_in(1, ledger.path, n) : Note.perform_async(ledger.path, n)
      sleep PAUSE
    end
    exit!(0)
  end
end

def each_job_of_two_producers_runs_once(ports, ledger, log)
  workers = ports.drop(1).map do |port|
    use(port)
    spawn('sidekiq', '-r', File.expand_path(__FILE__), %i[out err] => [log.path, 'a'])
  end
  begin
    producers = [0, 1].map { |at| produce(ports[at], ledger, at) }
    ends = producers.map { |pid| Process.wait2(pid).last }
    raise 'a producer has failed' unless ends.all?(&:success?)

    use(ports[0])
    await('both workers are listed', log) { Sidekiq::ProcessSet.new.size == 2 }
    await('all jobs are counted', log) { Sidekiq::Stats.new.processed >= COUNT }
  ensure
    workers.each { |pid| Process.kill('TERM', pid) }
    Process.waitall
  end
  check(log)
  ran = File.readlines(ledger.path).map(&:to_i).sort
  raise "#{ran.size} runs of #{ran.uniq.size} jobs" unless ran == (0...COUNT).to_a

  stats = Sidekiq::Stats.new
  figures = [stats.processed, stats.failed, stats.enqueued, stats.scheduled_size]
  raise "the statistics are #{figures}" unless figures == [COUNT, 0, 0, 0]
end

if $PROGRAM_NAME == __FILE__
  name = 'each job of two producers runs once'
  begin
    each_job_of_two_producers_runs_once(ARGV, Tempfile.new, Tempfile.new)
    puts "ok #{name}"
  rescue StandardError => e
    puts "failed #{name}: #{e.message}"
  end
end
