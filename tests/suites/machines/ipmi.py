"""Management boards for fence_ipmilan. That of nN is 10.77.2.10N, with the user admin and the password secret."""

import threading

from pyghmi.ipmi.bmc import Bmc

from .guests import MANAGEMENT, ip


class Board(Bmc):
    def __init__(self, guest):
        address = f"10.77.{MANAGEMENT}.10{guest.number}"
        ip(f"address add {address}/24 dev br{MANAGEMENT}")
        super().__init__({"admin": "secret"}, address=f"::ffff:{address}")
        self.guest = guest

    def get_power_state(self):
        return "on" if self.guest.is_on() else "off"

    def power_off(self):
        self.guest.site.log(f"the board switches {self.guest.name} off")
        self.guest.power_off()

    def power_on(self):
        self.guest.site.log(f"the board switches {self.guest.name} on")
        self.guest.power_on()


def serve(guests):
    for guest in guests:
        Board(guest)
    threading.Thread(target=Board.listen, daemon=True).start()
