# Adds a second manager and more scrapers: docs/compose.md, "More managers and scrapers".

services:
  manager2: { profiles: !reset [] }
  scraper:
    scale: ${SCRAPERS:-2}
