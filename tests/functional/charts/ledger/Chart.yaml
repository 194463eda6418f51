apiVersion: v2
name: ledger
description: PostgreSQL behind a load balancer, with a password that is made once.
version: 1.0.0
