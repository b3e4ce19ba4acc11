"""Builds the service. `bookshop-host` runs `install` and then `build`, in the service's directory."""

import os
import sys

PYTHON_MIN = (3, 10)


def main() -> None:
    if sys.version_info < PYTHON_MIN:
        sys.exit("error: the build needs Python 3.10 or later as python3")
    if sys.argv[1:] not in (["install"], ["build"]):
        sys.exit("usage: python3 bookshop/build.py install|build")
    # The service's directory comes last, so that its modules do not shadow those that the build needs.
    service = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
    sys.path[:] = [*sys.path[1:], service] if sys.path[0] == os.path.join(service, "bookshop") else [*sys.path, service]
    os.chdir(service)
    from bookshop.builder import environment

    try:
        if sys.argv[1] == "install":
            environment.install()
        else:
            from bookshop.builder import component

            component.build(is_dev=os.environ.get("BOOKSHOP_DEV") == "1")
    except environment.Failure as failure:
        sys.exit(f"error: {failure}")


if __name__ == "__main__":
    main()
