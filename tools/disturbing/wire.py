"""The network between a client and the emulator."""

from __future__ import annotations

import socket
import threading
from contextlib import suppress

from .system import spawn


class Wire:
    """A proxy on loopback. A cut closes all connections and new ones too; a stall delays every byte until it ends."""

    def __init__(self, to: int) -> None:
        self.to, self.is_cut, self.flows = to, False, threading.Event()
        self.sockets: set[socket.socket] = set()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self.listener.getsockname()[1]
        self.flows.set()
        spawn(self.accept)

    def accept(self) -> None:
        while near := self.listener.accept()[0]:
            if self.is_cut:
                near.close()
                continue
            far = socket.create_connection(("127.0.0.1", self.to))
            for source, sink in ((near, far), (far, near)):
                source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.sockets.add(source)
                spawn(self.carry, source, sink)

    def carry(self, source: socket.socket, sink: socket.socket) -> None:
        with suppress(OSError):
            while data := source.recv(65536):
                self.flows.wait()
                sink.sendall(data)
        self.flows.wait()
        self.close(source, sink)

    def close(self, *ends: socket.socket) -> None:
        for end in ends:
            self.sockets.discard(end)
            with suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
