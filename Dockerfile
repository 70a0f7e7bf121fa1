# One image for every role: docker build -t symphony .

FROM rust:1.95-slim-trixie AS build
WORKDIR /build
COPY . .
# For `symphony --version`: docker build --build-arg SYMPHONY_COMMIT=$(git rev-parse HEAD)
ARG SYMPHONY_COMMIT
# The most compilers at once. This many fit into 4 GB of memory.
ARG JOBS=3
# The cache keeps the compiled dependencies. It may also hold our crates from another checkout, and cargo compares only
# the times of files: hence `touch`.
RUN --mount=type=cache,target=/usr/local/cargo/registry,sharing=locked \
    --mount=type=cache,target=/build/target,sharing=locked \
    find core model adapters node-linux -name '*.rs' -exec touch {} + \
    && cargo build --locked --release --package symphony --jobs "$JOBS" \
    && install --strip target/release/symphony /symphony

FROM debian:trixie-slim
# Number, not name: Kubernetes checks it against runAsNonRoot.
RUN groupadd --gid 10001 symphony \
    && useradd --uid 10001 --gid symphony --no-create-home --home-dir /var/lib/symphony --shell /usr/sbin/nologin symphony \
    && install -d -o symphony -g symphony -m 700 /var/lib/symphony /var/lib/symphony/ftp
# For sites and servers with certificates of public authorities.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /symphony /usr/local/bin/symphony
USER 10001:10001
WORKDIR /var/lib/symphony
ENV SYMPHONY_LOG__FORMAT=json
STOPSIGNAL SIGTERM
# The role to check. docker-compose.yml sets it for each service.
ENV SYMPHONY_HEALTH=web
HEALTHCHECK --interval=5s --timeout=4s --start-period=60s --retries=3 CMD ["sh", "-c", "exec symphony health \"$SYMPHONY_HEALTH\""]
ENTRYPOINT ["symphony"]
