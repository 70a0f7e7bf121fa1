"""Publishes a sensor's readings whose times have a fraction. Usage: bad_sensor.py CA ADDRESS URL COUNT."""

import json
import ssl
import sys
import time
import uuid

import pika

ca, address, url, count = sys.argv[1:]
parameters = pika.URLParameters(url)
parameters.ssl_options = pika.SSLOptions(ssl.create_default_context(cafile=ca), server_hostname=parameters.host)
parameters.host = address

with pika.BlockingConnection(parameters) as connection:
    channel = connection.channel()
    channel.confirm_delivery()
    for number in range(int(count)):
        reading = {
            "id": f"sensor-{number}",
            "site": "sensors",
            "url": "",
            "title": "Sensor",
            "fields": {"celsius": 21.5},
            "scraped_at_ms": int(time.time() * 1000) + 0.25,
        }
        properties = pika.BasicProperties("application/json", message_id=str(uuid.uuid4()), delivery_mode=2)
        channel.basic_publish("", "symphony.items", json.dumps(reading), properties, mandatory=True)
        time.sleep(2)
