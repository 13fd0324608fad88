"""The set-up and the disturbances of one seed."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple


class Step(NamedTuple):
    """A disturbance, with the seconds after which it begins and ends."""

    name: str
    begin: float
    end: float


@dataclass(frozen=True)
class Plan:
    kind: str  # launch, resident or legacy
    least: int
    most: int
    is_pair: bool
    user: str  # sa, or ea for the login of `init --login`
    traffic: str  # trickle, burst (over many dialogs) or stream (a burst on one dialog)
    wait: int  # the timeout of the reader's RECEIVE, in seconds
    is_polite: bool  # whether the reader finishes its message after SIGTERM
    ends_hangs: bool
    is_watched: bool  # whether `activator status` is called every second
    steps: tuple[Step, ...]
    scale: str  # notifications or backlog
    wrapper: str | None  # script or timeout, if the reader runs behind a start script
    worker: str | None = None  # the sample activated_worker, if that is the reader

    def __str__(self) -> str:
        flags = {
            "worker": self.worker is not None,
            "backlog": self.scale == "backlog",
            f"behind-{self.wrapper}": self.wrapper is not None,
            "pair": self.is_pair,
            "polite": self.is_polite,
            "hang.end": self.ends_hangs,
            "watched": self.is_watched,
        }
        words = [self.kind, f"{self.least}..{self.most}", self.user, self.traffic, f"wait={self.wait}"]
        steps = " ".join(f"{name}@{begin:g}-{end:g}" for name, begin, end in self.steps)
        return " ".join(words + [word for word, is_set in flags.items() if is_set]) + " | " + (steps or "calm")
