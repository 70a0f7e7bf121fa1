# Chromium for the sites with `browser = true`: the service `browser` of docker-compose.yml.

FROM debian:trixie-slim
RUN apt-get update \
    && apt-get install --yes --no-install-recommends chromium fonts-liberation socat \
    && rm -r /var/lib/apt/lists/*
USER 10002:10002
ENV HOME=/tmp
HEALTHCHECK --interval=5s --timeout=4s --start-period=60s --retries=3 CMD ["bash", "-c", "exec 3<> /dev/tcp/127.0.0.1/9223"]
# Chromium listens only on loopback, so socat forwards the port. Its own sandbox needs privileges that the container lacks.
ENTRYPOINT ["sh", "-c", "socat TCP-LISTEN:9222,fork,reuseaddr TCP:127.0.0.1:9223 & exec chromium \"$@\"", "browser", \
    "--headless", "--no-sandbox", "--remote-debugging-port=9223", "--user-data-dir=/tmp/profile", "--no-first-run", \
    "--disable-gpu", "--disable-extensions", "--disable-background-networking", "--disable-component-update", \
    "--disable-crash-reporter", "--disable-dev-shm-usage", "--host-resolver-rules=MAP * ~NOTFOUND", \
    "--webrtc-ip-handling-policy=disable_non_proxied_udp", "about:blank"]
