# Images for x86-64 and ARM64. docs/containers.md shows how to build and run them.
FROM debian:12-slim AS collect
COPY dist/serf /files/usr/local/bin/
COPY LICENSE packaging/THIRD_PARTY_LICENSES* /files/usr/share/doc/serf/
RUN ldd /files/usr/local/bin/serf | grep -o '/[^ ]*' | xargs cp --parents --dereference --target-directory=/files

# Only the executable, its licenses and the libraries that it loads, for images without glibc. See docs/containers.md.
FROM scratch AS files
COPY --from=collect /files /

# An agent on Debian.
FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends tini && rm -rf /var/lib/apt/lists/* \
  && mkdir /etc/serf /var/lib/serf
COPY dist/serf /usr/local/bin/
# If this fails, dist/serf may be the script that `deno task start` can create. Run `deno task build`.
RUN /usr/local/bin/serf version
COPY LICENSE packaging/THIRD_PARTY_LICENSES* /usr/share/doc/serf/
EXPOSE 7946/tcp 7946/udp
# The container ends with the agent. With this variable, the agent first waits for its running handlers.
ENV container=oci
# Where commands find their token after `serf init -dir=/etc/serf`.
ENV SERF_TOKEN_DIR=/etc/serf/run
# The agent leaves the cluster. After a SIGTERM, the others would report it as failed.
STOPSIGNAL SIGINT
# tini removes background processes that handlers have left. The agent waits for its own child processes only.
ENTRYPOINT ["/usr/bin/tini", "--", "/usr/local/bin/serf"]
CMD ["agent", "-config-dir=/etc/serf", "-history=/var/lib/serf/history"]
