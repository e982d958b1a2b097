# From the top of the source tree: docker build -f packaging/container/Dockerfile -t dyno .
ARG BASE=docker.io/library/debian:12-slim

FROM ${BASE} AS build
RUN apt-get update && apt-get install -y --no-install-recommends git
COPY . /source
RUN /source/scripts/package

FROM ${BASE}
LABEL org.opencontainers.image.title="Dyno" \
      org.opencontainers.image.description="A distributed, Redis-compatible database" \
      org.opencontainers.image.licenses="Apache-2.0"
# The user has a fixed number, so that volumes fit every build. Any other user can run it too.
RUN --mount=type=bind,from=build,source=/source/build,target=/packages \
    groupadd --gid 10001 dyno && \
    useradd --uid 10001 --gid dyno --home-dir /var/lib/dyno --shell /usr/sbin/nologin dyno && \
    apt-get update && \
    apt-get install -y --no-install-recommends /packages/dyno_*.deb ca-certificates && \
    apt-get clean && \
    rm -r /var/lib/apt/lists/* && \
    chmod 755 /etc/dyno
COPY --chmod=644 packaging/container/dyno.toml /etc/dyno/dyno.toml
COPY --chmod=755 packaging/container/dyno-ready packaging/container/dyno-start /usr/local/bin/

USER 10001:10001
WORKDIR /var/lib/dyno
VOLUME /var/lib/dyno
# Clients, other nodes, read-only HTTP.
EXPOSE 6379 8101 9121
HEALTHCHECK --interval=5s --timeout=5s --start-period=10m CMD ["dyno-ready"]
ENTRYPOINT ["dyno-start"]
CMD []
