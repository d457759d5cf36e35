"""The command lines that the installed manuals of pcs, crmsh and the low-level tools describe."""

import gzip
import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

from synopsis import expand, substitute, values_for

TOOL_PACKAGES = ["pacemaker", "pacemaker-cli-utils", "corosync", "corosync-qdevice", "corosync-qnetd"]


def manual_page(name: str) -> str:
    text = gzip.decompress(Path(f"/usr/share/man/man8/{name}.8.gz").read_bytes()).decode()
    return re.sub(r"\\f[BIRP]|\\[,/&]", "", text).replace("\\-", "-")


def pcs() -> Iterator[str]:
    commands = manual_page("pcs").split(".SH EXAMPLES")[0]
    for noun, section in re.findall(r'^\.SS "(\w+)"\n(.*?)(?=^\.SS|\Z)', commands, re.DOTALL | re.MULTILINE):
        for synopsis in re.findall(r"^\.TP\n(.*)", section, re.MULTILINE):
            synopsis = substitute(synopsis, values_for(f"pcs {noun} {synopsis}"))
            yield from expand(f"pcs {noun} ({synopsis})")


def crm(output_of: Callable[[str], str]) -> Iterator[str]:
    manual = Path("/usr/share/crmsh/crm.8.adoc").read_text()
    for names, value in re.findall(r"^\*(-[^*=]*)[*=]+('.*')?::", manual, re.MULTILINE):
        for name in names.split(", "):
            yield f"crm {name} {substitute(value, values_for('crm '))} status"
    entries = r"^\[\[cmdhelp_([a-z]+)_([\w-]+)(.*?)(?=^\[\[|\Z)"
    for level, name, text in re.findall(entries, manual, re.DOTALL | re.MULTILINE):
        prefix = "crm" if level == "root" else f"crm {level}"
        values = values_for(f"{prefix} {name} ")
        if usage := re.search(r"^Usage:\s*\.{4,}\n(.*?)^\.{4,}", text, re.DOTALL | re.MULTILINE):
            for synopsis in crm_usage(usage[1], values):
                yield from expand(f"{prefix} {synopsis}")
            continue
        command = f"{prefix} {name} {values.get('ARGUMENTS', '')}"
        yield from expand(command)
        if level in ("cluster", "node"):
            options = r"^  (?:-\w.*?, )?(--[\w-]+)( \S)?"
            for option, value in re.findall(options, output_of(f"{prefix} {name} --help"), re.MULTILINE):
                if option != "--help":
                    yield expand(f"{command} {option} {'n1' if value else ''}")[0]


def crm_usage(usage: str, values: dict[str, str]) -> Iterator[str]:
    """Lines of the form `name :: ...` define what the other lines use."""
    lines = [" ".join(line.replace("\\", "").split()) for line in re.split(r"\n(?=\S)", usage.strip())]
    definitions = {}
    for names, _, definition in (line.partition("::") for line in lines if "::" in line):
        for name in names.strip().split("|"):
            definitions[f"<{name}>"] = "((" + definition.strip().replace(" | ", ")|(") + "))"
    for line in lines:
        if "::" not in line:
            for _ in range(len(definitions) + 2):
                line = substitute(line, definitions | values)
            yield line


def tools() -> Iterator[str]:
    files = subprocess.run(["dpkg", "--listfiles", *TOOL_PACKAGES], check=True, capture_output=True, text=True).stdout
    for tool in re.findall(r"^/usr/s?bin/(.+)", files, re.MULTILINE):
        values = values_for(tool + " ")
        if "COMMAND" not in values:
            yield f"{tool} -h"
            continue
        page = re.split(r'^\.SH "?EXAMPLES', manual_page(tool), flags=re.MULTILINE)[0]
        entries = r"^\.[TH]P\n(?:\.B +)?(-[^\s,=[]+(?:, --[\w-]+)?)(=\S+| <\S+>)?(.*?)(?=^\.[TH]P|^\.S[SH]|\Z)"
        yield f"{tool} {values['COMMAND']}"
        for spellings, placeholder, text in re.findall(entries, page, re.DOTALL | re.MULTILINE):
            names = spellings.split(", ")
            listed = re.search(r"(?:[Vv]alid values|one of): ([\w, -]+)", text.replace(" (default)", ""))
            value = listed[1].replace(", ", "|") if listed else substitute(placeholder[1:], values)
            line = values.get(names[-1], "% $" if "help" not in spellings else "%")
            for name in names:
                yield from expand(
                    f"{tool} " + line.replace("$", values["COMMAND"]).replace("%", f"{name} {value}").replace("^", name)
                )
