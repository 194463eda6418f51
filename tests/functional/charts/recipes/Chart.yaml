apiVersion: v2
name: recipes
description: A web application on SQLite, and a custom kind with a webhook.
version: 1.0.0
