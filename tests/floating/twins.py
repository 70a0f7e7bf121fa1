"""A server on a second network, and its twin without Symphony. Both get the same reconfigurations."""

import itertools
import subprocess

from lan import Lan, shell, until

# The second network. The client is its gateway.
FRONT_IPV4, FRONT_IPV6 = "198.51.100.10", "2001:db8:1::10"
GATEWAY_IPV4, GATEWAY_IPV6 = "198.51.100.9", "2001:db8:1::9"
DESTINATIONS = [GATEWAY_IPV4, GATEWAY_IPV6, "203.0.113.1", "198.18.0.1", "2001:db8:2::1"]

numbers = itertools.count(1)


def add_front_network() -> dict[int, "Twins"]:
    """Connects both servers to a second switch, which does not carry the election."""
    shell(f"""
        ip link add front up address 02:00:00:00:00:09 type bridge mcast_snooping 0
        ip address add {GATEWAY_IPV4}/24 dev front; ip address add {GATEWAY_IPV6}/64 dev front nodad
    """)
    return {host: Twins(host) for host in (1, 2)}


def batch(namespace: int, commands: list[str], *options: str) -> str:
    """Runs commands of `ip` without a pause in which Symphony could react. Returns their output and their errors."""
    command = ["ip", *options, "-n", str(namespace), "-force", "-batch", "-"]
    result = subprocess.run(command, input="\n".join(commands), check=False, capture_output=True, text=True)
    return result.stdout + result.stderr


class Twins:
    def __init__(self, host: int) -> None:
        self.host = host
        self.twin = 10 + host
        # The last part of the machine's own addresses.
        self.own = host
        self.flags: dict[str, bool] = {}
        # A preferred address on eth0 would be the source after `deprecate`, and hide a wrong choice.
        shell(f"""
            ip netns add {self.twin}; ip link add twin{host} up type veth peer eth0 netns {self.twin}
            ip -n {self.twin} link set lo up; ip -n {self.twin} link set eth0 up
            ip -n {self.twin} address add 192.0.2.{host}/24 dev eth0
            ip -n {self.twin} address add 2001:db8::{host}/64 dev eth0 nodad preferred_lft 0
            ip -n {host} address change 2001:db8::{host}/64 dev eth0 nodad preferred_lft 0
        """)
        self.sysctl("ipv6/conf/default/accept_dad", False)
        self.toggle_promotion()
        self.plug()
        self.run(*self.addresses("add"), *self.routes())

    def differences(self) -> set[str]:
        """Returns the routes and source addresses that only one of the two has."""

        def look(namespace: int) -> set[str]:
            sources = [f"route get {destination}" for destination in DESTINATIONS]
            text = batch(namespace, ["route show", *sources]) + batch(namespace, ["route show"], "-6")
            return set(text.splitlines())

        return look(self.host) ^ look(self.twin)

    def run(self, *commands: str) -> None:
        errors = [batch(namespace, list(commands)) for namespace in (self.host, self.twin)]
        assert errors[0] == errors[1], (commands, errors)

    def sysctl(self, setting: str, value: bool) -> None:
        self.flags[setting] = value
        for namespace in self.host, self.twin:
            subprocess.run(Lan.on(namespace, "sh", "-c", f"echo {value:d} > /proc/sys/net/{setting}"), check=True)

    def toggle(self, setting: str) -> None:
        self.sysctl(setting, not self.flags.get(setting))

    def plug(self) -> None:
        """Adds a network card. The twin's cable leads nowhere."""
        self.card = self.link = f"card{next(numbers)}"
        self.port = f"to-{self.card}"
        shell(f"""
            ip link add {self.port} up master front type veth peer {self.card} netns {self.host}
            ip link add twin-{self.card} up type veth peer {self.card} netns {self.twin}
        """)
        self.run(f"link set {self.card} up")

    def addresses(self, verb: str) -> list[str]:
        nets = f"198.51.100.{self.own}/24", f"2001:db8:1::{self.own}/64"
        return [f"address {verb} {net} dev {self.link}" for net in nets]

    def routes(self) -> list[str]:
        routes = f"default via {GATEWAY_IPV4}", f"default via {GATEWAY_IPV6}", "198.18.0.0/24"
        return [f"route replace {route} dev {self.link}" for route in routes]

    def set_again(self) -> None:
        self.run(*self.addresses("del"), *self.addresses("add"), *self.routes())

    def set_again_without_routes(self) -> None:
        self.run(*self.addresses("del"), *self.addresses("add"))

    def renumber(self) -> None:
        old = self.addresses("del")
        self.own ^= 32
        self.run(*old, *self.addresses("add"), *self.routes())

    def renumber_with_overlap(self) -> None:
        old = self.addresses("del")
        self.own ^= 32
        self.run(*self.addresses("add"), *old, *self.addresses("replace"), *self.routes())

    def visit_another_subnet(self) -> None:
        other = f"10.1.0.1/24 dev {self.link}", f"2001:db8:3::1/64 dev {self.link}"
        self.run(*self.addresses("del"), *(f"address add {it}" for it in other), "route add default via 10.1.0.9")
        assert not self.differences(), self.differences()
        self.run(*(f"address del {it}" for it in other), *self.addresses("add"), *self.routes())

    def move_step_by_step(self) -> None:
        """As a script does, which leaves Symphony the time to react."""
        self.run(*self.addresses("del"))
        until("the end of the old routes", lambda: not batch(self.host, [f"route show dev {self.link}"]))
        self.run(*self.addresses("add"), f"route add default via {GATEWAY_IPV4}", *self.routes())

    def flush(self) -> None:
        self.run(f"address flush dev {self.link} scope global")
        self.run(*self.addresses("add"), *self.routes())

    def deprecate(self) -> None:
        self.run(*(f"{command} preferred_lft 0" for command in self.addresses("change")))

    def down_and_up(self) -> None:
        self.run(f"link set {self.link} down", f"link set {self.link} up", *self.addresses("replace"), *self.routes())

    def rename(self) -> None:
        old = self.link
        self.link = f"named{next(numbers)}"
        if self.card == old:
            self.card = self.link
        commands = f"link set {old} down", f"link set {old} name {self.link}", f"link set {self.link} up"
        self.run(*commands, *self.addresses("replace"), *self.routes())

    def toggle_bridge(self) -> None:
        if self.link == self.card:
            commands = self.addresses("del")
            self.link = f"bridge{next(numbers)}"
            commands += [f"link add {self.link} up type bridge", f"link set {self.card} master {self.link}"]
        else:
            commands = [f"link del {self.link}"]
            self.link = self.card
        self.run(*commands, *self.addresses("add"), *self.routes())

    def replace_card(self) -> None:
        old = [f"link del {name}" for name in {self.card, self.link}]
        self.plug()
        self.run(*old, *self.addresses("add"), *self.routes())

    def change_ethernet_address(self) -> None:
        self.run(f"link set {self.link} address 02:01:{next(numbers).to_bytes(4, 'big').hex(':')}")

    def toggle_promotion(self) -> None:
        self.toggle("ipv4/conf/all/promote_secondaries")

    def toggle_forwarding(self) -> None:
        self.toggle("ipv6/conf/all/forwarding")


RECONFIGURATIONS = [
    Twins.set_again,
    Twins.renumber,
    Twins.renumber_with_overlap,
    Twins.move_step_by_step,
    Twins.flush,
    Twins.deprecate,
    Twins.down_and_up,
    Twins.rename,
    Twins.toggle_bridge,
    Twins.replace_card,
    Twins.change_ethernet_address,
    Twins.toggle_promotion,
    Twins.toggle_forwarding,
]
# These rely on Linux to delete an interface's routes with its last IPv4 address.
WITHOUT_OLD_ROUTES = [Twins.set_again_without_routes, Twins.visit_another_subnet]
