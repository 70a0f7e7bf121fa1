# Leaves out the demonstration's shop, site and price list: docs/compose.md, "Without the demonstration".

# Another configuration file alone would not make `up` replace a container. A label does.
x-role: &role
  labels: { symphony.demonstration: "off" }

x-with-pages: &with-pages
  <<: *role
  environment:
    SYMPHONY_API__PRIVATE_HOSTS: ${SYMPHONY_PRIVATE_HOSTS:-}

services:
  shop: !reset null
  scraper: { <<: *role, depends_on: { shop: !reset null } }
  ftp:
    configs: !override [{ source: symphony, target: /etc/symphony/symphony.toml }]
    # Where Docker has mounted the demonstration's list, it has left an empty file in the volume.
    entrypoint: [sh, -c, '[ -s ftp/demo-supplier.csv ] || rm -f ftp/demo-supplier.csv; exec symphony "$$@"', sh]
  manager: *with-pages
  manager2: *with-pages
  web1: *with-pages
  web2: *with-pages
  web3: *with-pages
  web4: *with-pages
  web5: *with-pages

configs:
  symphony: { file: "${SYMPHONY_TOML:-./deploy/compose/no-demo.toml}" }
  demo-supplier: !reset null
