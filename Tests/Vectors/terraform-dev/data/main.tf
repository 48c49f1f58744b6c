# Declared data, and a function that has neither code nor a route.
resource "aws_lambda_function" "reader" {
  function_name = "reader"
  runtime       = "python3.11"
  handler       = "app.handler"
  timeout       = 30
  memory_size   = 512
  filename      = "absent.zip"
  environment { variables = { POOL = aws_cognito_user_pool.users.id } }
}
resource "aws_iam_role" "ci" { assume_role_policy = jsonencode({ Statement = [] }) }
resource "aws_s3_bucket" "store" { bucket = "store" }
resource "aws_s3_object" "all" {
  for_each       = toset(["a", "b", "c", "d"])
  bucket         = aws_s3_bucket.store.id
  key            = "/${each.key}"
  content_type   = "text/plain"
  source         = each.key == "a" ? "${path.module}/word.txt" : null
  content        = each.key == "b" ? "text" : each.key == "d" ? "" : null
  content_base64 = each.key == "c" ? base64encode("binary") : null
}
resource "aws_s3_object" "empty" {
  bucket = aws_s3_bucket.store.id
  key    = "e"
}
resource "aws_s3_object" "unread" {
  bucket  = aws_s3_bucket.store.id
  key     = "rates.json"
  content = file("dist/rates.json")
}
resource "aws_s3_object" "unbuilt" {
  bucket = aws_s3_bucket.store.id
  key    = "index.html"
  source = "dist/index.html"
}
resource "aws_cognito_user_pool" "users" {
  name = "users"
  schema {
    name                = "team"
    attribute_data_type = "String"
  }
}
resource "aws_cognito_user" "ada" {
  user_pool_id = aws_cognito_user_pool.users.id
  username     = "ada"
  password     = "Declared-1"
  attributes   = { team = "blue", email = "ada@example.com", email_verified = true }
}
resource "aws_dynamodb_table" "store" {
  name     = "store"
  hash_key = "id"
  attribute {
    name = "id"
    type = "S"
  }
}
resource "aws_dynamodb_table_item" "twice" {
  count      = 2
  table_name = aws_dynamodb_table.store.name
  item       = jsonencode({ id = { S = "a" }, text = { S = "n${count.index}" } })
}
