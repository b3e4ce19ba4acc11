"""The build, which runs natively in the directory of the service."""
