"""What the integration tests, the parity tests and the benchmarks share. ../README.md lists the main modules."""
