FROM debian:trixie-slim
# The program from conda-forge, at the official image's path.
COPY bin/mailpit /
ENTRYPOINT ["/mailpit"]
