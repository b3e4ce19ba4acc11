"""A bank on Flask-SQLAlchemy, with routes that run the checks."""

import traceback
from typing import Any
from urllib.request import urlopen

import orm_checks
from bookshop import sql
from dbapi_checks import CHECKS
from flask import Flask, request
from flask_sqlalchemy import SQLAlchemy
from models import Account, Base, Transfer
from sqlalchemy.exc import OperationalError

app = Flask(__name__)
app.config["SQLALCHEMY_DATABASE_URI"] = orm_checks.engine.url
db = SQLAlchemy(app, model_class=Base)
kept = sql.connect()


@app.get("/bank")
def bank() -> dict[str, Any]:
    balances = {it.name: it.balance for it in db.session.scalars(db.select(Account))}
    return {**balances, "transfers": list(db.session.scalars(db.select(Transfer.amount).order_by(Transfer.id)))}


@app.post("/transfer/<int:amount>")
def transfer(amount: int) -> str:
    source, target = db.session.get_one(Account, 1), db.session.get_one(Account, 2)
    source.balance -= amount
    db.session.flush()
    if url := request.args.get("halfway"):
        urlopen(url).close()
    target.balance += amount
    db.session.add(Transfer(source_id=source.id, target_id=target.id, amount=amount))
    db.session.commit()
    return "transferred"


@app.errorhandler(OperationalError)
def failed(error: Any) -> tuple[dict[str, Any], int]:
    return {"can_retry": error.orig.can_retry, "message": str(error.orig)}, 503


@app.post("/kept")
def run_on_the_kept_connection() -> list[Any]:
    return [kept.execute(it).fetchall() for it in request.get_json()]


@app.post("/other/<name>")
def use_another_database(name: str) -> str:
    try:
        return str(sql.connect(name).execute("SELECT 1").fetchall())
    except sql.InterfaceError as error:
        return str(error)


@app.get("/checks")
def checks() -> list[str]:
    return list(CHECKS)


@app.post("/checks/<name>")
def run_check(name: str) -> str:
    sql.connect(autocommit=True).execute("DELETE FROM books")
    try:
        CHECKS[name]()
    except Exception:  # noqa: BLE001 - the test shows it
        return traceback.format_exc()
    return "passed"


@app.get("/traceback")
def fail_in_a_package() -> str:
    try:
        return str(db.session.get_one(Account, 0))
    except Exception:  # noqa: BLE001 - the test reads it
        return traceback.format_exc()
