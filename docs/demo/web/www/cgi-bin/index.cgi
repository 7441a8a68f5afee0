#!/bin/sh
# GET lists the notes. POST adds one, and needs the token in the header X-Token.

respond() { # respond STATUS BODY
  printf 'Status: %s\r\nContent-Type: text/plain\r\n\r\n%s\n' "$1" "$2"
  exit
}

if [ "$REQUEST_METHOD" = POST ]; then
  [ "${HTTP_X_TOKEN:-}" = "$(cat /run/secrets/api_token)" ] || respond '403 Forbidden' 'wrong token'
  text=$(head -c "${CONTENT_LENGTH:-0}")
  echo "INSERT INTO notes (text) VALUES (:'text')" | sql --quiet --set text="$text" ||
    respond '503 Service Unavailable' 'no database'
fi

notes=$(sql --command "SELECT '- ' || text FROM notes ORDER BY id") ||
  respond '503 Service Unavailable' 'no database'
respond '200 OK' "$TITLE, version 1
${notes:-none yet}"
