"""An ordinary Flask application. apig-wsgi translates API Gateway's events to WSGI."""
from apig_wsgi import make_lambda_handler
from flask import Flask, Response, jsonify, request

app: Flask = Flask(__name__)


@app.get("/")
def index() -> Response:
    return jsonify(message="Hello from Flask!")


@app.get("/items/<int:number>")
def item(number: int) -> Response:
    return jsonify(item=number, tags=request.args.getlist("tag"))


@app.post("/items")
def create() -> tuple[Response, int]:
    return jsonify(created=request.get_json()), 201


handler = make_lambda_handler(app)
