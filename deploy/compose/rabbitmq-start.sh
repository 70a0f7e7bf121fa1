#!/bin/bash
# Starts RabbitMQ with a reserve of disk space that fits this machine. Below the reserve, RabbitMQ blocks publishers. It looks at
# the disk only every few seconds, and a disk that fills up in between can destroy the queue.
set -euo pipefail

# A tenth of the space that is free now, so that a small or crowded disk is not blocked from the start.
smallest=200000000 largest=2000000000
free=$(($(stat -f -c '%a * %S' /var/lib/rabbitmq)))
reserve=$((free / 10))
reserve=$((reserve < smallest ? smallest : reserve > largest ? largest : reserve))

# Erlang's command line would override the configuration files, so it sets the reserve only if they do not.
if ! grep -qs '^[[:space:]]*disk_free_limit' /etc/rabbitmq/rabbitmq.conf /etc/rabbitmq/conf.d/*.conf; then
    export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="${RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS:-} -rabbit disk_free_limit $reserve"
fi
exec rabbitmq-server
