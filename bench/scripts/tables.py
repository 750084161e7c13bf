"""Prints figures as the Markdown tables of docs/benchmarks."""
import re
import subprocess


def row(*cells: object) -> None:
    print("|", " | ".join(map(str, cells)), "|", flush=True)

def head(*cells: object) -> None:
    row(*cells)
    row(*["---"] * len(cells))

def duration(seconds: float) -> str:
    unit, factor = ("s", 1) if seconds >= 0.9995 else ("ms", 1e3) if seconds >= 0.0009995 else ("µs", 1e6)
    value = seconds * factor
    return f"{value:.{0 if value >= 99.95 else 1 if value >= 9.995 else 2}f} {unit}"

def mebibytes(size: float) -> str:
    return f"{size / 2**20:,.0f} MiB"

def ratio(dividend: float, divisor: float, higher_wins: bool = False) -> str:
    """Returns the quotient, in bold if Halorun loses."""
    value = round(dividend / divisor, 2)
    return f"**{value:.2f}**" if (value < 1 if higher_wins else value > 1) else f"{value:.2f}"

def version(*command: str) -> str:
    """Returns the first number with a point that a command prints."""
    return re.findall(r"\d+(?:\.\d+)+", subprocess.check_output(command, text=True))[0]

def package(python: str, name: str) -> str:
    """Returns the name and version of a package of this Python."""
    return f"{name} " + version(python, "-c", f"import importlib.metadata as m; print(m.version({name!r}))")
