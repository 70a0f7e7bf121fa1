#!/bin/bash
# Starts RabbitMQ with a reserve of disk space that fits this machine. Below the reserve, RabbitMQ blocks publishers. It looks at
# the disk only every few seconds, and a disk that fills up in between can destroy the queue.
set -euo pipefail

# A tenth of the space that is free now, so that a small or crowded disk is not blocked from the start.
smallest=200000000 largest=2000000000
free=$(($(stat --file-system --format '%a * %S' /var/lib/rabbitmq)))
reserve=$((free / 10))
reserve=$((reserve < smallest ? smallest : reserve > largest ? largest : reserve))

# `disk_free_limit` in a configuration file overrides this.
export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="${RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS:-} -rabbit disk_free_limit $reserve"
exec rabbitmq-server
