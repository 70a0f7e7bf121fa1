"""Writes to all web nodes of a cluster without a pause, and checks what they have answered."""

import itertools
import threading
import time

from cluster import NODES, request, wait_for


class Load:
    """One writer for each node. It writes whenever its node claims to lead, so two leaders would both get writes."""

    def __init__(self, cluster):
        self.cluster, self.has_ended = cluster, threading.Event()
        self.writers = [threading.Thread(target=self.write, args=[node]) for node in NODES]
        # Each has the node, its term, and the times of request and answer.
        self.claims = []
        self.acknowledged = []

    def __enter__(self):
        for writer in self.writers:
            writer.start()
        return self

    def __exit__(self, error, *_):
        self.has_ended.set()
        for writer in self.writers:
            writer.join()
        if not error:
            self.check_leaders()
            lost = {id for id, _ in self.acknowledged} - {row["id"] for row in self.cluster.database.rows("items")}
            assert not lost, f"acknowledged, but not stored: {sorted(lost)}"
            terms = {term for _, term, _, _ in self.claims}
            print(f"    {len(self.acknowledged)} writes in {len(terms)} terms: none lost, never two leaders")

    def write(self, node):
        port = self.cluster.port[node]
        for number in itertools.count():
            if self.has_ended.wait(0.02):
                return
            asked = time.monotonic()
            status, leader = request(port, "/leader")
            if status != 200:
                continue
            self.claims.append((node, leader["term"], asked, time.monotonic()))
            id = f"{node:08x}{number:024x}"
            item = {"id": id, "site": "load", "url": "http://shop.example/", "title": id, "fields": {}}
            batch = {"items": [{"message_id": id, "item": item | {"scraped_at_ms": 1}}]}
            if request(port, "/v1/items", "POST", batch, leader["term"])[0] == 200:
                self.acknowledged.append((id, node))

    def goes_on(self):
        """Waits until some more writes are acknowledged."""
        seen = len(self.acknowledged)
        wait_for("more writes", lambda: len(self.acknowledged) >= seen + 10)

    def reaches(self, node):
        """Makes this node the leader, and waits until it has acknowledged some more writes."""
        seen = len(self.acknowledged)

        def has_written():
            return self.cluster.hand_over(node) and [by for _, by in self.acknowledged[seen:]].count(node) >= 10

        wait_for(f"writes on node {node}", has_written)

    def check_leaders(self):
        holders, first_answers = {}, {}
        for node, term, _, answered in self.claims:
            assert holders.setdefault(term, node) == node, f"two leaders in term {term}"
            first_answers[term] = min(answered, first_answers.get(term, answered))
        for node, term, asked, _ in self.claims:
            later = [other for other, answered in first_answers.items() if other > term and answered < asked]
            assert not later, f"node {node} still led in term {term} after the leader of term {later[0]} had begun"
