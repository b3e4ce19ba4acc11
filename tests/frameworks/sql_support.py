"""The database that the SQL suites of all languages share."""

from harness import Application


def add_database(app: Application, replicas: int = 1) -> None:
    """Gives the service `hello` the database `bank`, with the tables of `sql/migrations`."""
    app.copy("sql/migrations", "migrations")
    app.configure('databases = { default = "bank" }')
    app.append(f'[database.bank]\nreplicas = {replicas}\nmigrations = "../migrations"')
