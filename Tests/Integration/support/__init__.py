"""What the integration tests, the parity tests and the benchmarks share. ../README.md lists the main modules."""
import sys

# botocore imports the system's pyOpenSSL without using it, which is a quarter of the cost of importing boto3.
sys.modules.setdefault("urllib3.contrib.pyopenssl", None)
