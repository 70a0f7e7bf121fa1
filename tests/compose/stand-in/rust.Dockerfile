FROM debian:trixie-slim
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends gcc libc6-dev && rm -rf /var/lib/apt/lists/*
COPY ca-certificates.crt /etc/ssl/certs/
# cargo, rustc and rustdoc.
COPY rust /usr/local
ENV SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt CARGO_HTTP_CAINFO=/etc/ssl/certs/ca-certificates.crt \
    CARGO_HOME=/usr/local/cargo
# As in .ci/run.
ENV MALLOC_CONF=thp:always,metadata_thp:always
