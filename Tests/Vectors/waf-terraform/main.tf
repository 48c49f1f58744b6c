# Every WAF resource, for test_waf_api.py. The endpoint and the credentials come from the environment.
terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}

provider "aws" { max_retries = 2 }

variable "stage" { type = string }
variable "banned" { type = string }

resource "aws_wafv2_ip_set" "shop" {
  name               = "shop"
  scope              = "REGIONAL"
  ip_address_version = "IPV4"
  addresses          = [var.banned]
  tags               = { banned = var.banned }
}

resource "aws_wafv2_regex_pattern_set" "shop" {
  name  = "shop"
  scope = "REGIONAL"
  regular_expression { regex_string = "e+vil" }
}

resource "aws_wafv2_rule_group" "shop" {
  name     = "shop"
  scope    = "REGIONAL"
  capacity = 50
  rule {
    name     = "words"
    priority = 1
    action {
      block {
        custom_response {
          response_code = 418
        }
      }
    }
    statement {
      regex_pattern_set_reference_statement {
        arn = aws_wafv2_regex_pattern_set.shop.arn
        field_to_match {
          query_string {}
        }
        text_transformation {
          priority = 0
          type     = "LOWERCASE"
        }
      }
    }
    visibility_config {
      cloudwatch_metrics_enabled = true
      sampled_requests_enabled   = true
      metric_name                = "words"
    }
  }
  visibility_config {
    cloudwatch_metrics_enabled = true
    sampled_requests_enabled   = true
    metric_name                = "group"
  }
}

resource "aws_wafv2_web_acl" "shop" {
  name        = "shop"
  scope       = "REGIONAL"
  description = "Bans ${var.banned}"
  default_action {
    allow {}
  }
  rule {
    name     = "banned"
    priority = 1
    action {
      block {}
    }
    statement {
      ip_set_reference_statement {
        arn = aws_wafv2_ip_set.shop.arn
      }
    }
    visibility_config {
      cloudwatch_metrics_enabled = true
      sampled_requests_enabled   = true
      metric_name                = "banned"
    }
  }
  rule {
    name     = "group"
    priority = 2
    override_action {
      none {}
    }
    statement {
      rule_group_reference_statement {
        arn = aws_wafv2_rule_group.shop.arn
      }
    }
    visibility_config {
      cloudwatch_metrics_enabled = true
      sampled_requests_enabled   = true
      metric_name                = "group"
    }
  }
  rule {
    name     = "sql"
    priority = 3
    override_action {
      none {}
    }
    statement {
      managed_rule_group_statement {
        vendor_name = "AWS"
        name        = "AWSManagedRulesSQLiRuleSet"
      }
    }
    visibility_config {
      cloudwatch_metrics_enabled = true
      sampled_requests_enabled   = true
      metric_name                = "sql"
    }
  }
  rule {
    name     = "flood"
    priority = 4
    action {
      block {}
    }
    statement {
      rate_based_statement {
        limit = 1000
      }
    }
    visibility_config {
      cloudwatch_metrics_enabled = true
      sampled_requests_enabled   = true
      metric_name                = "flood"
    }
  }
  visibility_config {
    cloudwatch_metrics_enabled = true
    sampled_requests_enabled   = true
    metric_name                = "shop"
  }
}

resource "aws_wafv2_web_acl_association" "shop" {
  resource_arn = var.stage
  web_acl_arn  = aws_wafv2_web_acl.shop.arn
}

resource "aws_cloudwatch_log_group" "shop" {
  name = "aws-waf-logs-shop"
}

resource "aws_wafv2_web_acl_logging_configuration" "shop" {
  resource_arn            = aws_wafv2_web_acl.shop.arn
  log_destination_configs = [aws_cloudwatch_log_group.shop.arn]
  redacted_fields {
    single_header {
      name = "x-note"
    }
  }
}
