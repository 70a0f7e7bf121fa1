# One image for every role: docker build -t symphony .

FROM rust:1.95-slim-trixie AS build
WORKDIR /build
# Build the dependencies first, with empty sources. The builder's cache keeps them, so a later build compiles only the
# crates that changed.
COPY .cargo .cargo
COPY Cargo.toml Cargo.lock ./
COPY core/Cargo.toml core/
COPY core/compat/Cargo.toml core/compat/
COPY model/Cargo.toml model/
COPY adapters/Cargo.toml adapters/
COPY adapters/protocols/Cargo.toml adapters/protocols/
COPY adapters/client/Cargo.toml adapters/client/
COPY adapters/store/Cargo.toml adapters/store/
COPY node-linux/Cargo.toml node-linux/
COPY node-linux/cluster/Cargo.toml node-linux/cluster/
COPY node-linux/config/Cargo.toml node-linux/config/
COPY node-linux/extract/Cargo.toml node-linux/extract/
COPY node-linux/feed/Cargo.toml node-linux/feed/
COPY node-linux/manager/Cargo.toml node-linux/manager/
COPY node-linux/notify/Cargo.toml node-linux/notify/
COPY node-linux/pipeline/Cargo.toml node-linux/pipeline/
COPY node-linux/web/Cargo.toml node-linux/web/
COPY node-linux/program/Cargo.toml node-linux/program/
COPY node-linux/scraper/Cargo.toml node-linux/scraper/
COPY node-linux/service/Cargo.toml node-linux/service/
COPY node-linux/shop/Cargo.toml node-linux/shop/
COPY tests/Cargo.toml tests/
COPY tests/sim/Cargo.toml tests/sim/
RUN for member in core core/compat model adapters/*/ adapters node-linux/*/ node-linux tests tests/sim; do \
        mkdir $member/src && touch $member/src/lib.rs; done \
    && echo 'fn main() {}' | tee node-linux/src/main.rs tests/sim/src/main.rs \
    && sed -i '/^\[\[/,$d' adapters/Cargo.toml tests/Cargo.toml tests/sim/Cargo.toml
RUN --mount=type=cache,target=/usr/local/cargo/registry,sharing=locked \
    --mount=type=cache,target=/build/target,sharing=locked \
    cargo build --locked --profile image -p symphony
# Then the program. `touch` makes its sources newer than the empty ones. Packing the relocations saves almost two
# megabytes. Folding identical functions saves 0.35 MB; it needs lld, which is Rust's linker only on x86-64.
COPY core core
COPY model model
COPY adapters adapters
COPY node-linux node-linux
# For `symphony --version`: docker build --build-arg SYMPHONY_COMMIT=$(git rev-parse HEAD)
ARG SYMPHONY_COMMIT
RUN --mount=type=cache,target=/usr/local/cargo/registry,sharing=locked \
    --mount=type=cache,target=/build/target,sharing=locked \
    find core model adapters node-linux -name '*.rs' -exec touch {} + \
    && if [ "$(uname -m)" = x86_64 ]; then fold=,--icf=all; fi \
    && cargo rustc --locked --profile image -p symphony --bin symphony -- -C link-arg=-Wl,-z,pack-relative-relocs$fold \
    && cp target/image/symphony /symphony

FROM debian:trixie-slim AS system
# Number, not name: Kubernetes checks it against runAsNonRoot.
RUN groupadd --gid 10001 symphony \
    && useradd --uid 10001 --gid symphony --no-create-home --home-dir /var/lib/symphony --shell /usr/sbin/nologin symphony \
    && install -d -o symphony -g symphony -m 700 /var/lib/symphony /var/lib/symphony/ftp
# The program has its own character sets, and those of the C library take 8 MB. The backups of debconf take 0.7 MB, and
# so do the symbol lists, which only the building of packages needs. Only a copy leaves them behind.
RUN rm -r /usr/lib/*/gconv && rm -f /var/cache/debconf/*-old /var/lib/dpkg/*-old /var/lib/dpkg/info/*.symbols

FROM scratch
COPY --from=system / /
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
