# Publishes RabbitMQ's TLS port, with an account that can only publish items: docs/own-data.md.

services:
  rabbitmq:
    configs: [{ source: rabbitmq-publish, target: /etc/rabbitmq/conf.d/91-publish.conf }]
    networks: [publishers]
    ports: ["${QUEUE_ADDRESS:-127.0.0.1}:${QUEUE_PORT:-5671}:5671"]
  # Each may declare a deleted queue again, and must then bind it to the exchange of that account.
  manager: { environment: { SYMPHONY_BROKER__EXCHANGE: items } }
  manager2: { environment: { SYMPHONY_BROKER__EXCHANGE: items } }
  scraper: { environment: { SYMPHONY_BROKER__EXCHANGE: items } }

configs:
  rabbitmq-publish: { file: ./deploy/compose/rabbitmq-publish.conf }

networks:
  # Docker publishes no port of an internal network.
  publishers: {}
