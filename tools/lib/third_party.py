"""Third-party notices and a CycloneDX SBOM, from the Debian packages that a binary or an image is made of.

As a program: third_party.py ARCH FOLDER ARCHIVE... writes both for the binary, which links these static libraries.
"""

import fnmatch
import json
import re
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

import debian_archive
import least_versions
import project
from debian_archive import ArchiveError, Package
from least_versions import TABLE

COMMON_LICENSES = Path("/usr/share/common-licenses")
NOTICES, SBOM = "THIRD-PARTY.txt", "sbom.cdx.json"
KUBERNETES: dict[str, object] = {
    "type": "data", "bom-ref": "k8s.io/api", "purl": "pkg:golang/k8s.io/api", "name": "Kubernetes",
    "description": "the tables of API types are derived from it", "licenses": [{"expression": "Apache-2.0"}],
}
DEBIAN: dict[str, object] = {
    "type": "operating-system", "bom-ref": "debian-13", "name": "debian", "version": "13", "licenses": [{"expression": "LicenseRef-per-package"}],
}
PREFACE = """\
Third-party software in {title}

The tripod binary is linked statically with libnftnl, which is under the GPL, version 2 or later, and with libraries under the LGPL.
docs/project/release.md says what follows for distributing it. Its tables of API types are derived from Kubernetes (Apache-2.0, copyright
The Kubernetes Authors).

All packages below are Debian's, unmodified. `apt-get source PACKAGE=VERSION` gets the source of each.
"""


@dataclass(frozen=True)
class Component:
    package: Package
    licence: str

    def copyright(self) -> str:
        file = (self.package.folder / "usr/share/doc" / self.package.name / "copyright").resolve()
        if not file.exists():  # a link into another package of the same source
            other = file.parent.name
            file = debian_archive.folder_of(self.package.arch, other, self.package.version) / "usr/share/doc" / other / "copyright"
        return str(file.read_text("utf-8", "replace"))

    def purl(self) -> str:
        return f"pkg:deb/debian/{quote(self.package.name)}@{quote(self.package.version)}?arch={self.package.arch}&distro=debian-13"

    def in_sbom(self) -> dict[str, object]:
        """Trivy looks advisories up by the source package, which CycloneDX has no field for."""
        source, version = (self.package.source or f"{self.package.name} {self.package.version}").split()
        (epoch, upstream, revision), = re.findall(r"^(?:(\d+):)?(.+?)(?:-([^-]+))?$", version)
        properties = {"PkgType": "debian", "SrcName": source, "SrcEpoch": epoch, "SrcVersion": upstream, "SrcRelease": revision}
        return {"type": "library", "bom-ref": self.purl(), "purl": self.purl(), "name": self.package.name, "version": self.package.version,
                "supplier": {"name": "Debian"}, "licenses": [{"expression": self.licence}],
                "properties": [{"name": f"aquasecurity:trivy:{key}", "value": value} for key, value in properties.items() if value]}


def licences(section: str) -> dict[str, str]:
    return dict(least_versions.read_table()[section])


def linked(arch: str, archives: Iterable[str] = ()) -> list[Component]:
    """What is in the binary. Fails if one of `archives` is from another package."""
    sysroot = debian_archive.CACHE / "sysroot" / arch
    index, table = json.loads((sysroot / debian_archive.INDEX).read_text()), licences("linked")
    if unknown := set(archives).difference(*(index[name]["archives"] for name in table)):
        raise ArchiveError(f"{TABLE}: no package with {', '.join(sorted(unknown))}")
    return [Component(Package(name, index[name]["version"], index[name]["arch"], sysroot, index[name].get("source", "")), licence)
            for name, licence in table.items()]


def in_image(package: Package) -> Component:
    for pattern, licence in licences("image").items():
        if fnmatch.fnmatchcase(package.name, pattern):
            return Component(package, licence)
    raise ArchiveError(f"{TABLE}: no licence of {package.name}")


def notices(title: str, components: list[Component]) -> str:
    names_by_text: dict[str, list[str]] = {}
    if licence := project.licence_file():
        names_by_text[licence.read_text("utf-8", "replace")] = ["tripod"]
    for component in components:
        names_by_text.setdefault(component.copyright(), []).append(component.package.name)
    # Debian's copyright files refer to the common licences instead of repeating them.
    for name in sorted(set(re.findall(r"common-licenses/([\w.-]*\w)", "".join(names_by_text)))):
        if (file := COMMON_LICENSES / name).is_file():
            names_by_text.setdefault(file.read_text(), []).append(str(file))
    summary = "".join(f"  {c.package.name} {c.package.version}: {c.licence}\n" for c in components)
    rule = "=" * 100
    sections = (f"{rule}\n{', '.join(names)}\n{rule}\n\n{text}" for text, names in names_by_text.items())
    warnings = (f"WARNING: {text}\n" for text in least_versions.shortfalls({c.package.name: c.package.version for c in components}))
    return "\n".join([PREFACE.format(title=title), *warnings, summary, *sections])


def sbom(name: str, kind: str, components: list[Component]) -> str:
    return json.dumps({
        "bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
        "metadata": {"component": {"type": kind, "bom-ref": name, "name": name, "version": project.version()}},
        "components": [*(c.in_sbom() for c in components), KUBERNETES, DEBIAN],
        "dependencies": [{"ref": name, "dependsOn": [*(c.purl() for c in components), KUBERNETES["bom-ref"], DEBIAN["bom-ref"]]},
                         {"ref": DEBIAN["bom-ref"], "dependsOn": [c.purl() for c in components]}],
    }, indent=1) + "\n"


def documents(name: str, kind: str, components: list[Component]) -> dict[str, bytes]:
    """File name -> content. `kind` is a CycloneDX component type."""
    return {NOTICES: notices(f"{name} {project.version()}", components).encode(), SBOM: sbom(name, kind, components).encode()}


def main(arch: str, folder: str, *archives: str) -> None:
    try:
        for name, content in documents("tripod", "application", linked(arch, archives)).items():
            Path(folder, name).write_bytes(content)
    except (ArchiveError, OSError) as error:
        sys.exit(f"third-party notices: {error}")


if __name__ == "__main__":
    main(*sys.argv[1:])
