# Uses the PostgreSQL of POSTGRES_URL, and leaves the bundled one out: docs/compose.md, "Your own servers".

x-client: &client
  environment:
    SYMPHONY_DATABASE__URL: ${POSTGRES_URL:?put the URL of your PostgreSQL into .env}
    SYMPHONY_DATABASE__URL_FILE: ""
  # The authority of the server, for `sslrootcert` in that URL.
  volumes: ["${SYMPHONY_OUTSIDE_CA:-./deploy/compose/outside-ca.pem}:/etc/ssl/certs/outside-ca.pem:ro"]
  extra_hosts: ["host.docker.internal:host-gateway"]
  networks: [own-postgres]

# Compose ignores a `!reset` in an anchor.
services:
  postgres: !reset null
  manager: { <<: *client, depends_on: { postgres: !reset null } }
  manager2: { <<: *client, depends_on: { postgres: !reset null } }
  web1: { <<: *client, depends_on: { postgres: !reset null } }
  web2: { <<: *client, depends_on: { postgres: !reset null } }
  web3: { <<: *client, depends_on: { postgres: !reset null } }
  web4: { <<: *client, depends_on: { postgres: !reset null } }
  web5: { <<: *client, depends_on: { postgres: !reset null } }

networks:
  # Unlike `data`, it has a route to the outside.
  own-postgres: {}
