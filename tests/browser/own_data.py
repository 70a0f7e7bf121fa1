"""Runs the commands of docs/own-data.md against the Compose cluster, and compares their output with the page's.

Usage: as compose.py.
"""

import json
import re

import pages
from compose import READY_IMAGE, UPLOAD_SECONDS, fresh_clone, link_in
from pages import screenshot, window
from playwright.sync_api import expect
from steering import REFUSALS, choose_password, visit
from waiting import DEADLINE, free_port, wait_for

PAGE = "docs/own-data.md"
# Commands without these words only read, so they are repeated until the data have arrived.
WRITES = re.compile(r"--json|DELETE|publish\.py|--yes")
# What one block of commands leaves to the next.
SHELL = "{ declare -f; declare -p token cursor readings || true; } > shell 2> /dev/null"
RIGHTS = """
for attempt in [
    lambda it: it.basic_get("symphony.items"),
    lambda it: it.queue_declare("own"),
    lambda it: it.queue_purge("symphony.items"),
    lambda it: it.basic_publish("", "symphony.items.requests", "{}"),
]:
    with pika.BlockingConnection(parameters) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        try:
            attempt(channel)
        except pika.exceptions.ChannelClosedByBroker as error:
            print(error.reply_code)
"""


def test_own_data_pass_through_the_cluster(browser):
    with fresh_clone() as clone:
        # The reader has started the cluster before, so the queue exists.
        printed = clone.obey("README.md", "The Compose cluster")
        last_steps = follow_the_page(clone)
        assert publish(clone, lambda script: script.partition("with pika")[0] + RIGHTS).split() == ["403"] * 4
        a_bad_record_costs_no_neighbour(clone)
        with window(browser, link_in(printed), tolerated=REFUSALS, ignore_https_errors=True) as page:
            choose_password(page)
            the_sensor_has_its_chart(clone, page)
            shared_ids_are_dead_letters(clone, page)
        for step in last_steps:
            obey(clone, *step)
        the_reader_sees_only_the_views_also_after_a_restore(clone)

        # On an empty volume, RabbitMQ makes the queue from its definitions, and the manager must accept that one.
        clone.run("docker compose rm --stop --force rabbitmq; docker volume rm ${COMPOSE_PROJECT_NAME}_rabbitmq")
        clone.run("docker compose up --wait rabbitmq; docker compose restart manager")
        publish(clone, lambda script: script.replace("rooms", "wings"))
        wait_for("the items", lambda: len(api(clone, "items?site=wings")["rows"]) == 3, despite=[AssertionError])


def follow_the_page(clone):
    """Runs the commands up to the erasure, and returns the others."""
    ports = {"8000": clone.port, "2121": clone.ftp_port, "8025": free_port(), "5671": free_port()}
    ports["5432"] = free_port()
    clone.set(MAIL_PORT=ports["8025"], QUEUE_PORT=ports["5671"], REPORTS_PORT=ports["5432"])
    text = re.sub("|".join(ports), lambda port: str(ports[port[0]]), (clone.folder / PAGE).read_text())
    (clone.folder / "publish.py").write_text(re.search("```python\n(.*?)```", text, re.DOTALL)[1])
    (clone.folder / "shell").touch()

    pattern = "```sh\n(.*?)```(?:\n\n```(?:text|json)\n(.*?)\n```)?"
    first, last = (re.findall(pattern, part, re.DOTALL) for part in text.split("## Erase a source"))
    for script, expected in first:
        obey(clone, script.replace(" --build", "") if READY_IMAGE else script, expected)
    return last


def obey(clone, script, expected):
    def prints_it():
        printed = shell(clone, script)
        assert not expected or printed == expected, f"{script}prints\n{printed}"
        return True

    if expected and not WRITES.search(script):
        try:
            wait_for(script, prints_it, despite=[AssertionError], seconds=UPLOAD_SECONDS + DEADLINE)
        except AssertionError as error:
            print(error)
    prints_it()


def shell(clone, script):
    return clone.run(f". ./shell\n{script}\n{SHELL}")


def api(clone, path):
    return json.loads(shell(clone, f"api '{path}'"))


def publish(clone, edit):
    (clone.folder / "edited.py").write_text(edit((clone.folder / "publish.py").read_text()))
    return shell(clone, "QUEUE_PASSWORD=$(secret publisher.password) .venv/bin/python edited.py")


def a_bad_record_costs_no_neighbour(clone):
    publish(clone, lambda script: script.replace("rooms", "desks").replace('{"seats": 8, "state": "free"}', "8"))
    wait_for("the neighbours", lambda: len(api(clone, "items?site=desks")["rows"]) == 2)
    [letter] = wait_for("the dead letter", lambda: api(clone, "dead-letters")["entries"])
    assert "fields: " in letter["reason"], letter
    refusal = shell(clone, "api items --json '{}' --no-fail")
    assert all(f"`{member}`" in refusal for member in ["id", "site", "fields"]), refusal


def the_reader_sees_only_the_views_also_after_a_restore(clone):
    def report(statement):
        return shell(clone, f'report "{statement}" 2>&1 || true')

    def check():
        assert report("SELECT title FROM report_items WHERE id = 'rooms-atrium'") == "title\nAtrium"
        for statement in ["TABLE definitions", "TABLE preferences", "DELETE FROM report_items", "CREATE TABLE t ()"]:
            assert "permission denied" in report(statement), statement

    check()
    section = clone.section("docs/data.md", "Backup under Compose")
    backup, restore = re.findall("```sh\n(.*?)```", section, re.DOTALL)[:2]
    clone.run(f"{backup}{restore}docker compose up --wait")
    check()


def the_sensor_has_its_chart(clone, page):
    path = re.search(r"/app/items/\S+", clone.section(PAGE, "Watch a sensor"))[0]
    visit(page, clone.url + path)
    expect(page.locator("section:has(.chart) h2")).to_have_text("Temperature")
    expect(page.locator(".chart circle")).to_have_count(6)
    screenshot(page, "sensor")


def shared_ids_are_dead_letters(clone, page):
    publish(clone, lambda script: script.replace('"site": "rooms"', '"site": "halls"'))

    def is_refused():
        visit(page, f"{clone.url}/app/problems")
        return "belongs to an item of the site" in page.content()

    wait_for("the dead letters", is_refused)
    screenshot(page, "shared-ids")
    assert api(clone, "items?site=halls")["rows"] == []


if __name__ == "__main__":
    pages.main(globals())
