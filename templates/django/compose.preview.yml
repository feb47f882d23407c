# `minicloud deploy --preview NAME` adds this file to compose.yml. Give previews a SECRET_KEY of their own in .env.preview.
services:
  web:
    environment:
      ALLOWED_HOSTS: .${MINICLOUD_PREVIEW_DOMAIN}
