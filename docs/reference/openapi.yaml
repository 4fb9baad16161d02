openapi: 3.1.0
info:
  title: rqlite++ HTTP API
  version: "10"
  license: {name: MIT, identifier: MIT}
  description: |
    Every node serves this API, and forwards a request to the leader when necessary. The version is
    that of rqlite's API. `api.md`, in the same folder, explains the API with examples.

    - **Status 200 does not mean success.** Look for `error` in each result, and beside `results`.
    - **Switches** are on whenever they are in the URL, with any value or none: `?pretty`.
    - **Permissions.** With `-auth`, an operation needs all permissions in its `x-permissions`.
    - **Methods.** `HEAD` works wherever `GET` does. `OPTIONS` returns 200 on any path. Other
      methods return 405, except on `/`, `/console` and `/debug/...`, which accept any.
    - **Limits.** Any request can get status 413 or 431 if its body or its headers are too large.
    - **Compression.** A body may have `Content-Encoding: gzip`, except for `/db/load`, `/boot` and `/mcp`.
      Other compressions get status 415.
    - Every response has the header `X-Rqlite-Version`.
servers:
  - url: http://localhost:4001
security:
  - {}
  - basic: []
  - token: []
tags:
  - {name: SQL, description: Writes and reads.}
  - {name: Transactions, description: Transactions over several requests.}
  - name: libSQL
    description: |
      Hrana over HTTP, the protocol of libSQL clients. These paths, and `/`, may follow segments with
      settings, as in `/no-fk/level-none/v2/pipeline`:

      - `/no-fk`: each request begins with foreign keys off.
      - `/level-none`, `/level-weak`, `/level-linearizable`, `/level-strong`, `/level-auto`: the read level.
      - `/fk-off`: the node sends a client there after `PRAGMA foreign_keys=OFF`.
  - {name: MCP, description: "The Model Context Protocol, for coding agents."}
  - {name: Backups, description: "Backups, loads and snapshots."}
  - {name: History, description: Recorded writes and past states.}
  - {name: Cluster, description: Members and leadership.}
  - {name: Monitoring, description: The state of one node.}
  - {name: Console, description: The web console.}

paths:
  /db/execute:
    post:
      operationId: execute
      tags: [SQL]
      summary: Run statements that write, or queue them
      x-permissions: [execute]
      parameters:
        - $ref: "#/components/parameters/transaction"
        - $ref: "#/components/parameters/atomic_as_transaction"
        - $ref: "#/components/parameters/queue"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/results"
        - $ref: "#/components/parameters/noleader"
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody: {$ref: "#/components/requestBodies/StatementsOrText"}
      responses:
        "200": {$ref: "#/components/responses/Results"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/QueueTimeout"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "422": {$ref: "#/components/responses/KeyReused"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/NoLeaderToRedirectTo"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
  /db/rows/{table}:
    post:
      operationId: insertRows
      tags: [SQL]
      summary: Queue an INSERT for each JSON object
      x-permissions: [execute]
      parameters:
        - name: table
          in: path
          required: true
          description: The name of a table or view, without SQL quotes.
          schema: {type: string, minLength: 1, maxLength: 1024}
        - name: column
          in: query
          description: Store each whole object in this column. By default, the keys are the columns.
          schema: {type: string, minLength: 1, maxLength: 1024}
        - name: extra
          in: query
          description: Store the keys that the table lacks in this column, as one JSON object.
          schema: {type: string, minLength: 1, maxLength: 1024}
        - $ref: "#/components/parameters/transaction"
        - $ref: "#/components/parameters/atomic_as_transaction"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/results"
        - $ref: "#/components/parameters/noleader"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        required: true
        description: One object, an array of objects, or NDJSON. `Content-Type` is ignored.
        content:
          application/json:
            schema:
              oneOf:
                - {type: object}
                - {type: array, items: {type: object}}
            example: {sensor: 7, celsius: 21.5}
      responses:
        "200": {$ref: "#/components/responses/Results"}
        "202":
          $ref: "#/components/responses/Results"
          description: The rows are queued, and `wait` timed out.
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/QueueTimeout"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "422": {$ref: "#/components/responses/KeyReused"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
  /db/queue:
    get:
      operationId: getQueue
      tags: [SQL]
      summary: Get the outcome of a queued write, or the state of the queue
      x-permissions: [execute]
      parameters:
        - $ref: "#/components/parameters/sequence_number"
        - $ref: "#/components/parameters/node"
        - $ref: "#/components/parameters/all_nodes"
        - $ref: "#/components/parameters/samples"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
      responses:
        "200":
          description: With `sequence_number`, the state of that request. Otherwise that of the queue.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/QueuedRequest"
                  - $ref: "#/components/schemas/Queue"
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/QueueTimeout"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/NoLeaderToRedirectTo"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /db/queue/failed:
    get:
      operationId: listDeadLetters
      tags: [SQL]
      summary: List the failed queued writes of a node
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/sequence_number"
        - $ref: "#/components/parameters/from"
        - $ref: "#/components/parameters/to"
        - $ref: "#/components/parameters/letter_user"
        - $ref: "#/components/parameters/letter_table"
        - $ref: "#/components/parameters/letter_error"
        - $ref: "#/components/parameters/node"
        - $ref: "#/components/parameters/limit"
        - name: count
          in: query
          description: Count the selected dead letters instead of listing them.
          schema: {$ref: "#/components/schemas/Switch"}
      responses:
        "200":
          description: One JSON object for each dead letter, oldest first, or their count.
          content:
            application/x-ndjson:
              schema: {type: string}
            application/json:
              schema:
                type: object
                properties:
                  selected: {type: integer}
                  removable: {type: integer, description: Those that DELETE would discard.}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
    post:
      operationId: resendDeadLetters
      tags: [SQL]
      summary: Queue dead letters again; requires `sequence_number`, `to` or `all`
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/sequence_number"
        - $ref: "#/components/parameters/from"
        - $ref: "#/components/parameters/to"
        - $ref: "#/components/parameters/letter_user"
        - $ref: "#/components/parameters/letter_table"
        - $ref: "#/components/parameters/letter_error"
        - $ref: "#/components/parameters/force"
        - $ref: "#/components/parameters/node"
        - $ref: "#/components/parameters/all_nodes"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The dead letters were executed and removed, or skipped.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Resent"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503":
          description: Not all were executed. The request may be repeated.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Resent"}
            text/plain:
              schema: {type: string}
    delete:
      operationId: removeDeadLetters
      tags: [SQL]
      summary: Remove dead letters; requires `sequence_number` or `to`
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/sequence_number"
        - $ref: "#/components/parameters/from"
        - $ref: "#/components/parameters/to"
        - $ref: "#/components/parameters/letter_user"
        - $ref: "#/components/parameters/letter_table"
        - $ref: "#/components/parameters/letter_error"
        - $ref: "#/components/parameters/node"
      responses:
        "200":
          description: How many were removed.
          content:
            application/json:
              schema: {type: object, required: [removed], properties: {removed: {type: integer}}}
        "409":
          description: Some of the dead letters stay, because they are in the queue again; or the request needs `node`.
          content:
            text/plain:
              schema: {type: string}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500":
          description: The disk has failed or is full.
          content:
            text/plain:
              schema: {type: string}
        "503": {$ref: "#/components/responses/Unavailable"}
  /db/query:
    get:
      operationId: queryOne
      tags: [SQL]
      summary: Run one statement that only reads
      x-permissions: [query]
      parameters:
        - $ref: "#/components/parameters/q"
        - $ref: "#/components/parameters/transaction"
        - $ref: "#/components/parameters/atomic_as_transaction"
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/freshness_strict"
        - $ref: "#/components/parameters/linearizable_timeout"
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/fmt_of_query"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/qualify_columns"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/at"
        - $ref: "#/components/parameters/before"
        - $ref: "#/components/parameters/inexact"
        - $ref: "#/components/parameters/noleader"
      responses:
        "200": {$ref: "#/components/responses/ResultsOrCsv"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "410": {$ref: "#/components/responses/JobCancelled"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/NoLeaderToRedirectTo"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}
    post:
      operationId: query
      tags: [SQL]
      summary: Run statements that only read
      x-permissions: [query]
      parameters:
        - $ref: "#/components/parameters/transaction"
        - $ref: "#/components/parameters/atomic_as_transaction"
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/freshness_strict"
        - $ref: "#/components/parameters/linearizable_timeout"
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/fmt_of_query"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/qualify_columns"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/at"
        - $ref: "#/components/parameters/before"
        - $ref: "#/components/parameters/inexact"
        - $ref: "#/components/parameters/noleader"
      requestBody: {$ref: "#/components/requestBodies/StatementsOrText"}
      responses:
        "200": {$ref: "#/components/responses/ResultsOrCsv"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "410": {$ref: "#/components/responses/JobCancelled"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/NoLeaderToRedirectTo"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}
  /db/watch:
    get:
      operationId: watchByUrl
      tags: [SQL]
      summary: Get the results of the statements in the URL whenever they change
      x-permissions: [query]
      parameters:
        - name: q
          in: query
          required: true
          description: A statement that only reads. Repeat the parameter for several.
          schema: {type: array, minItems: 1, items: {type: string, minLength: 1}}
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/qualify_columns"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200": {$ref: "#/components/responses/Events"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
    post:
      operationId: watch
      tags: [SQL]
      summary: Get the results of statements whenever they change
      x-permissions: [query]
      parameters:
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/qualify_columns"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/StatementsOrText"}
      responses:
        "200": {$ref: "#/components/responses/Events"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
  /db/request:
    post:
      operationId: request
      tags: [SQL]
      summary: Run reads and writes in their order
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/transaction"
        - $ref: "#/components/parameters/atomic_as_transaction"
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/freshness_strict"
        - $ref: "#/components/parameters/linearizable_timeout"
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/qualify_columns"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/IdempotencyKey"
        - $ref: "#/components/parameters/after"
      requestBody: {$ref: "#/components/requestBodies/Statements"}
      responses:
        "200": {$ref: "#/components/responses/Results"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "422": {$ref: "#/components/responses/KeyReused"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/NoLeaderToRedirectTo"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
  /db/script:
    post:
      operationId: script
      tags: [SQL]
      summary: Run statements on one connection, with transactions and temporary tables
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/bail"
        - $ref: "#/components/parameters/session"
        - $ref: "#/components/parameters/last"
        - $ref: "#/components/parameters/atomic"
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/freshness"
        - $ref: "#/components/parameters/freshness_strict"
        - $ref: "#/components/parameters/linearizable_timeout"
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/qualify_columns"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/IdempotencyKey"
        - $ref: "#/components/parameters/after"
      requestBody: {$ref: "#/components/requestBodies/Statements"}
      responses:
        "200": {$ref: "#/components/responses/Results"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "422": {$ref: "#/components/responses/KeyReused"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/NoLeaderToRedirectTo"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
  /db/cancel:
    post:
      operationId: cancel
      tags: [SQL]
      summary: Cancel the caller's long write or read
      x-permissions: [execute]
      parameters:
        - name: key
          in: query
          required: true
          description: The `Idempotency-Key` of the request.
          schema: {type: string}
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
      responses:
        "200":
          description: The request was cancelled. Nothing of a write is stored.
          content:
            application/json:
              schema: {type: object, maxProperties: 0}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404":
          description: No such request runs, or it has not become a long write yet.
          content:
            text/plain:
              schema: {type: string}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /db/dry-run:
    post:
      operationId: dryRun
      tags: [SQL]
      summary: Show what statements would change, and store nothing
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/transaction"
        - $ref: "#/components/parameters/script"
        - $ref: "#/components/parameters/bail"
        - $ref: "#/components/parameters/session"
        - $ref: "#/components/parameters/last"
        - $ref: "#/components/parameters/atomic"
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/qualify_columns"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/after"
      requestBody: {$ref: "#/components/requestBodies/Statements"}
      responses:
        "200": {$ref: "#/components/responses/Results"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/NoLeaderToRedirectTo"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
  /db/sql:
    get:
      operationId: checkOne
      tags: [SQL]
      summary: Check the syntax of one statement
      x-permissions: [query]
      parameters:
        - $ref: "#/components/parameters/q"
        - $ref: "#/components/parameters/split"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/pretty"
      responses:
        "200": {$ref: "#/components/responses/Syntax"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
    post:
      operationId: check
      tags: [SQL]
      summary: Check the syntax of statements
      x-permissions: [query]
      parameters:
        - $ref: "#/components/parameters/split"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/pretty"
      requestBody: {$ref: "#/components/requestBodies/Statements"}
      responses:
        "200": {$ref: "#/components/responses/Syntax"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /db/transaction:
    post:
      operationId: begin
      tags: [Transactions]
      summary: Begin a transaction, and run its first statements
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/read_only"
        - $ref: "#/components/parameters/session"
        - $ref: "#/components/parameters/interactive"
        - $ref: "#/components/parameters/immediate"
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/qualify_columns"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/OptionalStatements"}
      responses:
        "200": {$ref: "#/components/responses/TransactionResults"}
        "400": {$ref: "#/components/responses/TransactionBadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/TransactionNotFound"}
        "409": {$ref: "#/components/responses/TransactionConflict"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "422": {$ref: "#/components/responses/TransactionFailed"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
        "504": {$ref: "#/components/responses/TransactionUnknown"}
  /db/transaction/{name}:
    parameters:
      - $ref: "#/components/parameters/name"
    post:
      operationId: runInTransaction
      tags: [Transactions]
      summary: Run statements in a transaction
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/qualify_columns"
        - $ref: "#/components/parameters/raft_index"
      requestBody: {$ref: "#/components/requestBodies/OptionalStatements"}
      responses:
        "200": {$ref: "#/components/responses/TransactionResults"}
        "400": {$ref: "#/components/responses/TransactionBadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/TransactionNotFound"}
        "409": {$ref: "#/components/responses/TransactionConflict"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "422": {$ref: "#/components/responses/TransactionFailed"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
        "504": {$ref: "#/components/responses/TransactionUnknown"}
    delete:
      operationId: rollback
      tags: [Transactions]
      summary: Roll back, and stop a running statement
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/errors"
      responses:
        "200": {$ref: "#/components/responses/TransactionEnded"}
        "400": {$ref: "#/components/responses/TransactionBadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/TransactionNotFound"}
        "409": {$ref: "#/components/responses/TransactionConflict"}
        "422": {$ref: "#/components/responses/TransactionFailed"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
        "504": {$ref: "#/components/responses/TransactionUnknown"}
  /db/transaction/{name}/commit:
    parameters:
      - $ref: "#/components/parameters/name"
    post:
      operationId: commit
      tags: [Transactions]
      summary: Run the last statements, and commit if they all succeed
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/db_timeout"
        - $ref: "#/components/parameters/associative"
        - $ref: "#/components/parameters/blob_array"
        - $ref: "#/components/parameters/verbatim"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/qualify_columns"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody: {$ref: "#/components/requestBodies/OptionalStatements"}
      responses:
        "200": {$ref: "#/components/responses/TransactionEnded"}
        "400": {$ref: "#/components/responses/TransactionBadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/TransactionNotFound"}
        "409": {$ref: "#/components/responses/TransactionConflict"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "422": {$ref: "#/components/responses/TransactionFailed"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
        "504": {$ref: "#/components/responses/TransactionUnknown"}
  /db/transaction/{name}/rollback:
    parameters:
      - $ref: "#/components/parameters/name"
    post:
      operationId: rollbackByPost
      tags: [Transactions]
      summary: Roll back, for clients that cannot send DELETE
      x-permissions: [query, execute]
      parameters:
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/errors"
      responses:
        "200": {$ref: "#/components/responses/TransactionEnded"}
        "400": {$ref: "#/components/responses/TransactionBadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/TransactionNotFound"}
        "409": {$ref: "#/components/responses/TransactionConflict"}
        "422": {$ref: "#/components/responses/TransactionFailed"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/StatementsUnavailable"}
        "504": {$ref: "#/components/responses/TransactionUnknown"}

  /v1/execute:
    post:
      operationId: hranaExecute
      tags: [libSQL]
      summary: Run one statement, without a stream
      x-permissions: [query]
      description: Statements that write also need the permission `execute`.
      security: [{}, {basic: []}, {token: []}]
      parameters:
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/HranaExecuteRequest"}
      responses:
        "200":
          description: The statement's result.
          content:
            application/json:
              schema:
                type: object
                required: [result]
                properties:
                  result: {$ref: "#/components/schemas/HranaStatementResult"}
        "400": {$ref: "#/components/responses/HranaBadRequest"}
        "401": {$ref: "#/components/responses/HranaUnauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/HranaUnavailable"}
  /v1/batch:
    post:
      operationId: hranaBatch
      tags: [libSQL]
      summary: Run a batch, without a stream
      x-permissions: [query]
      description: Statements that write also need the permission `execute`.
      security: [{}, {basic: []}, {token: []}]
      parameters:
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/HranaBatchRequest"}
      responses:
        "200":
          description: The result or error of each step.
          content:
            application/json:
              schema:
                type: object
                required: [result]
                properties:
                  result: {$ref: "#/components/schemas/HranaBatchResult"}
        "400": {$ref: "#/components/responses/HranaBadRequest"}
        "401": {$ref: "#/components/responses/HranaUnauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/HranaUnavailable"}
  /v2/pipeline:
    post:
      operationId: hranaPipelineV2
      tags: [libSQL]
      summary: Run requests on a stream
      x-permissions: [query]
      description: Statements that write also need the permission `execute`.
      security: [{}, {basic: []}, {token: []}]
      parameters:
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/HranaPipelineRequest"}
      responses:
        "200": {$ref: "#/components/responses/HranaPipeline"}
        "400": {$ref: "#/components/responses/HranaBadRequest"}
        "401": {$ref: "#/components/responses/HranaUnauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/HranaUnavailable"}
  /v3/pipeline:
    post:
      operationId: hranaPipelineV3
      tags: [libSQL]
      summary: Run requests on a stream
      x-permissions: [query]
      description: Statements that write also need the permission `execute`.
      security: [{}, {basic: []}, {token: []}]
      parameters:
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/HranaPipelineRequest"}
      responses:
        "200": {$ref: "#/components/responses/HranaPipeline"}
        "400": {$ref: "#/components/responses/HranaBadRequest"}
        "401": {$ref: "#/components/responses/HranaUnauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/HranaUnavailable"}
  /v3/cursor:
    post:
      operationId: hranaCursor
      tags: [libSQL]
      summary: Run a batch on a stream, with one line for each row
      x-permissions: [query]
      description: Statements that write also need the permission `execute`.
      security: [{}, {basic: []}, {token: []}]
      parameters:
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/HranaCursorRequest"}
      responses:
        "200":
          description: |
            One JSON object on each line, so the body as a whole has no schema. The first line has
            `baton` and `base_url`. Each further line has a `type`: `step_begin` (with `step` and
            `cols`), `row` (`row`), `step_end` (`affected_row_count`, `last_insert_rowid`) or
            `step_error` (`step`, `error`).
          content:
            application/json: {}
        "400": {$ref: "#/components/responses/HranaBadRequest"}
        "401": {$ref: "#/components/responses/HranaUnauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/HranaUnavailable"}
  /v2:
    get:
      operationId: probeV2
      tags: [libSQL]
      summary: Check for version 2 of the protocol
      x-permissions: []
      security: []
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /v3:
    get:
      operationId: probeV3
      tags: [libSQL]
      summary: Check for version 3 of the protocol
      x-permissions: []
      security: []
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /health:
    get:
      operationId: health
      tags: [libSQL]
      summary: Check that the node has started
      x-permissions: []
      security: []
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /version:
    get:
      operationId: version
      tags: [libSQL]
      summary: Get the server's name and version
      x-permissions: []
      security: []
      responses:
        "200":
          description: One line.
          content:
            text/plain:
              schema: {type: string}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /dump:
    get:
      operationId: dump
      tags: [libSQL]
      summary: Download the database as SQL
      x-permissions: [backup]
      security: [{}, {basic: []}, {token: []}]
      parameters:
        - name: preserve_row_ids
          in: query
          description: Not supported.
          schema: {type: boolean, enum: [false]}
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: As from `/db/backup?fmt=sql`.
          content:
            application/sql: {}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/HranaUnauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /mcp:
    post:
      operationId: mcp
      tags: [MCP]
      summary: List or call the tools for coding agents
      x-permissions: [query]
      description: >-
        Streamable HTTP without sessions. Each tool also needs the permissions of its route. In revision
        2026-07-28, the headers are required, and must match the body. Every `Origin` that
        `-http-allow-origin` does not allow gets status 403.
      parameters:
        - name: MCP-Protocol-Version
          in: header
          schema: {type: string, enum: ["2025-06-18", "2025-11-25", "2026-07-28"]}
        - name: Mcp-Method
          in: header
          schema: {type: string}
        - name: Mcp-Name
          in: header
          description: Only for `tools/call`.
          schema: {$ref: "#/components/schemas/McpTool"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/McpRequest"}
            example: {jsonrpc: "2.0", id: 1, method: tools/call, params: {name: query, arguments: {sql: SELECT 1}}}
      responses:
        "200":
          description: A result or a JSON-RPC error. The result of a failed tool has `isError`.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/McpResponse"}
        "202": {description: The message was a notification. No body.}
        "400": {$ref: "#/components/responses/McpRefusal"}
        "401": {$ref: "#/components/responses/McpRefusal"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/McpRefusal"}
        "413": {$ref: "#/components/responses/McpRefusal"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /db/history:
    get:
      operationId: listHistory
      tags: [History]
      summary: List the recorded writes, newest first
      x-permissions: [history]
      parameters:
        - name: table
          in: query
          description: Only writes that can change this table.
          schema: {type: string}
        - name: user
          in: query
          description: Only writes of this user.
          schema: {type: string}
        - name: since
          in: query
          description: Only writes at this time or later. `10m` is ten minutes ago.
          schema: {type: string}
        - name: until
          in: query
          description: Only writes at this time or earlier.
          schema: {type: string}
        - name: all
          in: query
          description: Also failed requests without effect, and the statements of undos.
          schema: {$ref: "#/components/schemas/Switch"}
        - name: nojobs
          in: query
          description: No runs of scheduled jobs.
          schema: {$ref: "#/components/schemas/Switch"}
        - name: min_rows
          in: query
          description: Only writes that changed at least this many rows.
          schema: {type: integer, minimum: 0}
        - name: limit
          in: query
          description: The size of a page. More than 1000 counts as 1000.
          schema: {type: integer, minimum: 1, default: 100}
        - name: from
          in: query
          description: The `next` of the page before.
          schema: {type: string, example: "4711.36"}
        - $ref: "#/components/parameters/noleader"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/retries"
      responses:
        "200":
          description: One page.
          content:
            application/json:
              schema:
                type: object
                required: [writes, oldest]
                properties:
                  writes:
                    type: array
                    items:
                      type: object
                      required: [write, time, user, rows, tables, statements]
                      additionalProperties: false
                      properties:
                        write: {type: string}
                        time: {type: string, format: date-time}
                        user: {type: string}
                        rows: {type: integer}
                        tables: {type: array, items: {type: string}}
                        statements: {type: array, items: {type: string}}
                        parameters: {type: array, items: {type: array, items: {type: string}}}
                        error: {type: string}
                        message: {type: string}
                        truncated: {const: true}
                        load: {const: true}
                  next: {type: string}
                  oldest: {type: string, format: date-time}
                  complete_after: {type: string, description: Other members may have more writes up to this one.}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "410": {$ref: "#/components/responses/JobCancelled"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}
    delete:
      operationId: eraseHistory
      tags: [History]
      summary: Erase the history of all members
      x-permissions: [history, load]
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/retries"
      responses:
        "200":
          description: The leader has erased its history and its other copies of deleted data. The others do when they apply the entry.
          content:
            application/json:
              schema:
                type: object
                required: [raft_index, recording, dead_letters]
                properties:
                  raft_index: {type: integer}
                  recording: {type: boolean, description: Whether the leader records again.}
                  dead_letters:
                    type: object
                    description: How many dead letters each member keeps, by node ID; null if it did not say.
                    additionalProperties: {type: [integer, "null"]}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}
  /db/history/jobs:
    get:
      operationId: listHistoryJobs
      tags: [History]
      summary: List the jobs that run or wait
      x-permissions: [history]
      parameters:
        - $ref: "#/components/parameters/noleader"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/retries"
      responses:
        "200":
          description: The jobs, oldest first.
          content:
            application/json:
              schema:
                type: object
                required: [jobs]
                properties:
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [id, job, user, phase, done, total, seconds]
                      properties:
                        id: {type: integer}
                        job: {type: string}
                        user: {type: string}
                        phase: {type: string}
                        done: {type: integer}
                        total: {type: integer, description: 0 if it is unknown.}
                        seconds: {type: number}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /db/history/jobs/{id}:
    delete:
      operationId: cancelHistoryJob
      tags: [History]
      summary: Cancel a job
      x-permissions: [history]
      parameters:
        - {name: id, in: path, required: true, schema: {type: integer, minimum: 1}}
        - $ref: "#/components/parameters/noleader"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/retries"
      responses:
        "200":
          description: The job will end.
          content:
            application/json:
              schema:
                type: object
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {description: No job with this id runs., content: {text/plain: {}}}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /db/undo/{write}:
    get:
      operationId: previewUndo
      tags: [History]
      summary: Show what an undo would do
      x-permissions: [history]
      parameters:
        - {name: write, in: path, required: true, description: A write or a range., schema: {type: string, example: "4711.37"}}
        - $ref: "#/components/parameters/undo_table"
        - $ref: "#/components/parameters/undo_user"
        - $ref: "#/components/parameters/undo_mcp"
        - $ref: "#/components/parameters/copy"
        - $ref: "#/components/parameters/skip"
        - $ref: "#/components/parameters/whole_rows"
        - $ref: "#/components/parameters/inexact"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/noleader"
        - name: fmt
          in: query
          description: "`sql` returns the undo as a script."
          schema: {type: string, enum: [json, sql], default: json}
        - $ref: "#/components/parameters/retries"
      responses:
        "200":
          description: The preview or the script.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/UndoPreview"}
            application/sql: {}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "410": {$ref: "#/components/responses/JobCancelled"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}
    post:
      operationId: undo
      tags: [History]
      summary: Undo a write, and keep the later ones
      x-permissions: [history, execute]
      parameters:
        - {name: write, in: path, required: true, description: A write or a range., schema: {type: string, example: "4711.37"}}
        - $ref: "#/components/parameters/undo_table"
        - $ref: "#/components/parameters/undo_user"
        - $ref: "#/components/parameters/undo_mcp"
        - $ref: "#/components/parameters/copy"
        - $ref: "#/components/parameters/skip"
        - $ref: "#/components/parameters/whole_rows"
        - $ref: "#/components/parameters/inexact"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/pretty"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/noleader"
      responses:
        "200":
          description: The undo is applied. The fields of the preview follow.
          content:
            application/json:
              schema:
                type: object
                required: [restored, skipped]
                properties:
                  write: {type: string, description: The undo itself. Absent if there was nothing to do.}
                  restored: {type: integer}
                  skipped: {type: integer}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409":
          description: Nothing was changed, because of conflicts or a constraint.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/UndoPreview"}
        "410": {$ref: "#/components/responses/JobCancelled"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}
  /db/backup:
    get:
      operationId: backup
      tags: [Backups]
      summary: Download the database
      x-permissions: [backup]
      parameters:
        - $ref: "#/components/parameters/fmt"
        - $ref: "#/components/parameters/vacuum"
        - $ref: "#/components/parameters/compress"
        - $ref: "#/components/parameters/tables"
        - $ref: "#/components/parameters/noleader"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/at"
        - $ref: "#/components/parameters/before"
        - $ref: "#/components/parameters/inexact"
      responses:
        "200":
          description: The backup. If it fails after it has begun, the server closes the connection.
          content:
            application/octet-stream: {}
            application/sql: {}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "410": {$ref: "#/components/responses/JobCancelled"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}
  /db/load:
    post:
      operationId: load
      tags: [Backups]
      summary: Replace the database by a SQLite file, or run SQL text
      x-permissions: [load]
      parameters:
        - $ref: "#/components/parameters/not_utf8"
        - $ref: "#/components/parameters/raft_index"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
        - $ref: "#/components/parameters/timings"
        - $ref: "#/components/parameters/errors"
        - $ref: "#/components/parameters/pretty"
      requestBody:
        description: The server tells a database file from SQL text by its content.
        content:
          application/octet-stream: {}
          text/plain:
            schema: {type: string, examples: ["CREATE TABLE IF NOT EXISTS crew (name TEXT);"]}
      responses:
        "200":
          description: |
            A `Results` object. As in rqlite, its media type is `text/plain`, unless the request
            failed as a whole.
          headers:
            X-Rqlite-Error-Line:
              description: The line of SQL text on which the failed statement begins, if known.
              schema: {type: integer}
            X-Rqlite-Served-By: {$ref: "#/components/headers/ServedBy"}
          content:
            text/plain:
              schema: {type: string}
            application/json:
              schema: {$ref: "#/components/schemas/Results"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /boot:
    post:
      operationId: boot
      tags: [Backups]
      summary: Replace the database of a single node by a SQLite file
      x-permissions: [load]
      description: Returns 503 in a cluster, and for a body of fewer than 32 bytes.
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /snapshot:
    post:
      operationId: snapshot
      tags: [Backups]
      summary: Take a Raft snapshot now
      x-permissions: [snapshot]
      parameters:
        - $ref: "#/components/parameters/trailing_logs"
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "204": {description: Nothing has changed since the last snapshot.}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /db/optimize:
    post:
      operationId: optimize
      tags: [Cluster]
      summary: Analyze the tables whose statistics are missing or outdated
      x-permissions: [optimize]
      parameters:
        - name: limit
          in: query
          description: The rows to sample of each index, or 0 for all.
          schema: {type: integer, minimum: 0, maximum: 2147483647, default: 1000}
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
      responses:
        "200":
          description: The number of tables and new indexes that were analyzed.
          headers:
            X-Rqlite-Served-By: {$ref: "#/components/headers/ServedBy"}
          content:
            application/json:
              schema:
                type: object
                required: [tables_optimized]
                properties:
                  tables_optimized: {type: integer}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /reap:
    post:
      operationId: reap
      tags: [Backups]
      summary: Do nothing, because old snapshots are never kept
      x-permissions: [snapshot]
      responses:
        "200":
          description: Both numbers are 0.
          content:
            application/json:
              schema:
                type: object
                required: [snapshots_reaped, wals_checkpointed]
                properties:
                  snapshots_reaped: {type: integer}
                  wals_checkpointed: {type: integer}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /nodes:
    get:
      operationId: listNodes
      tags: [Cluster]
      summary: List the members, and check which are reachable
      x-permissions: [status]
      parameters:
        - $ref: "#/components/parameters/nonvoters"
        - $ref: "#/components/parameters/ver"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/pretty"
      responses:
        "200":
          description: The members by node ID, or with `ver=2` as an array.
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    additionalProperties: {$ref: "#/components/schemas/Node"}
                  - type: object
                    required: [nodes]
                    properties:
                      nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /leader:
    get:
      operationId: getLeader
      tags: [Cluster]
      summary: Get the leader
      x-permissions: [leader-ops]
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/pretty"
      responses:
        "200":
          description: The leader.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Node"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/ClusterUnavailable"}
    post:
      operationId: transferLeadership
      tags: [Cluster]
      summary: Transfer leadership
      x-permissions: [leader-ops]
      parameters:
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
      requestBody:
        description: The next leader. Without a body, the leader chooses one.
        content:
          application/json:
            schema: {$ref: "#/components/schemas/NodeId"}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoSuchNode"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/ClusterFailed"}
        "503": {$ref: "#/components/responses/ClusterUnavailable"}
  /remove:
    delete:
      operationId: removeNode
      tags: [Cluster]
      summary: Remove a member
      x-permissions: [remove]
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/NodeId"}
      responses:
        "200":
          description: The node is not a member now. No body.
          headers:
            X-Rqlite-Served-By: {$ref: "#/components/headers/ServedBy"}
            X-Rqlite-Warning:
              description: Present if there was no member with this ID.
              schema: {type: string}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {description: "The body is invalid (no body), or a parameter is (plain text)."}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/ClusterFailed"}
        "503": {$ref: "#/components/responses/ClusterUnavailable"}
  /promote:
    post:
      operationId: promoteNode
      tags: [Cluster]
      summary: Make a non-voter a voter
      x-permissions: [promote]
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/NodeId"}
      responses:
        "200":
          description: The node has this role now. No body.
          headers:
            X-Rqlite-Served-By: {$ref: "#/components/headers/ServedBy"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {description: "The body is invalid (no body), or a parameter is (plain text)."}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoSuchNode"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/ClusterFailed"}
        "503": {$ref: "#/components/responses/ClusterUnavailable"}
  /demote:
    post:
      operationId: demoteNode
      tags: [Cluster]
      summary: Make a voter a non-voter
      x-permissions: [demote]
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/NodeId"}
      responses:
        "200":
          description: The node has this role now. No body.
          headers:
            X-Rqlite-Served-By: {$ref: "#/components/headers/ServedBy"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {description: "The body is invalid (no body), or a parameter is (plain text)."}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoSuchNode"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/ClusterFailed"}
        "503": {$ref: "#/components/responses/ClusterUnavailable"}
  /scrub:
    post:
      operationId: scrub
      tags: [Cluster]
      summary: Compare the databases of all members
      x-permissions: [leader-ops]
      parameters:
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
      responses:
        "200":
          description: With `wait`, the findings. Otherwise an empty object.
          headers:
            X-Rqlite-Served-By: {$ref: "#/components/headers/ServedBy"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ScrubFindings"}
        "301": {$ref: "#/components/responses/ToLeader"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "500": {$ref: "#/components/responses/Failed"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /readyz:
    get:
      operationId: ready
      tags: [Monitoring]
      summary: Check that the node can serve requests
      x-permissions: [ready]
      parameters:
        - $ref: "#/components/parameters/noleader"
        - $ref: "#/components/parameters/sync"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: One line for each check, such as `[+]leader ok`.
          content:
            text/plain:
              schema: {type: string}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /status:
    get:
      operationId: status
      tags: [Monitoring]
      summary: Get the state of the node
      x-permissions: [status]
      parameters:
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/pretty"
      responses:
        "200":
          description: |
            An object with a section for each subsystem, such as `store`, `http` and `build`. With
            `key`, the value at that path, which may have any JSON type.
          content:
            application/json:
              schema: {}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /metrics:
    get:
      operationId: metrics
      tags: [Monitoring]
      summary: Get the Prometheus metrics
      x-permissions: [status]
      responses:
        "200":
          description: Prometheus text format 0.0.4. `metrics.md` lists the metrics.
          content:
            text/plain:
              schema: {type: string}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /metrics/samples:
    get:
      operationId: metricsSamples
      tags: [Monitoring]
      summary: Get this node's metrics of the last half hour
      x-permissions: [status]
      parameters:
        - $ref: "#/components/parameters/samples_since"
        - $ref: "#/components/parameters/samples_at"
        - $ref: "#/components/parameters/samples_key"
        - $ref: "#/components/parameters/pretty"
      responses:
        "200":
          description: A sample for every 10 s, the oldest first.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                properties:
                  cdc_enabled: {type: boolean}
                  collection_interval: {type: string}
                  id: {type: string}
                  start_time: {type: string, format: date-time}
                  time: {type: string, format: date-time}
                  values: {$ref: "#/components/schemas/Samples"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404":
          description: The node has no sample up to the time in `at`.
          content:
            text/plain:
              schema: {type: string}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /metrics/metadata:
    get:
      operationId: metricsMetadata
      tags: [Monitoring]
      summary: Describe the values of the samples
      x-permissions: [status]
      parameters:
        - $ref: "#/components/parameters/pretty"
      responses:
        "200":
          description: The `type`, `unit` and `description` of each value, by section and name.
          content:
            application/json:
              schema: {type: object, additionalProperties: {type: object}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /activity:
    get:
      operationId: getActivity
      tags: [Monitoring]
      summary: List the running requests and the slowest statements
      x-permissions: [leader-ops]
      responses:
        "200":
          description: The activity of this node.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Activity"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
    post:
      operationId: stopRead
      tags: [Monitoring]
      summary: Stop a running read, or cancel a long write
      x-permissions: [leader-ops]
      parameters:
        - $ref: "#/components/parameters/stop"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/retries"
        - $ref: "#/components/parameters/redirect"
      responses:
        "200":
          description: The read was stopped, or the write cancelled.
          content:
            application/json:
              schema: {type: object, maxProperties: 0}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404":
          description: No read with this ID, or long write with this name, is running.
          content:
            text/plain:
              schema: {type: string}
        "409":
          description: The ID is that of a write or of a transaction.
          content:
            text/plain:
              schema: {type: string}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /slow-query:
    get:
      operationId: getSlowQuery
      tags: [Monitoring]
      summary: Get the threshold of the slow query log
      x-permissions: [leader-ops]
      responses:
        "200": {$ref: "#/components/responses/Threshold"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
    post:
      operationId: setSlowQuery
      tags: [Monitoring]
      summary: Set the threshold of the slow query log
      x-permissions: [leader-ops]
      parameters:
        - $ref: "#/components/parameters/threshold"
      responses:
        "200": {$ref: "#/components/responses/Threshold"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /debug/vars:
    get:
      operationId: debugVars
      tags: [Monitoring]
      summary: Get the counters in the format of Go's expvar
      x-permissions: [status]
      parameters:
        - $ref: "#/components/parameters/key"
      responses:
        "200":
          description: An object of counters for each subsystem, and `cmdline` and `memstats`.
          content:
            application/json:
              schema: {type: object}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /debug/pprof:
    get:
      operationId: profile
      tags: [Monitoring]
      summary: Always 404, because the server does not profile itself
      x-permissions: [status]
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /licenses:
    get:
      operationId: licenses
      tags: [Monitoring]
      summary: Get the licenses of the software in the server
      x-permissions: [status]
      responses:
        "200":
          description: The license texts.
          content:
            text/plain:
              schema: {type: string}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /:
    get:
      operationId: root
      tags: [Console]
      summary: Redirect to the console
      description: With the handshake of a WebSocket, it begins Hrana over WebSocket instead.
      x-permissions: []
      security: []
      responses:
        "302": {$ref: "#/components/responses/ToConsole"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
    post:
      operationId: libsqlStatements
      tags: [libSQL]
      summary: Run statements as one transaction, with libSQL's first API
      x-permissions: [query]
      description: Statements that write also need the permission `execute`.
      security: [{}, {basic: []}, {token: []}]
      parameters:
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [statements]
              properties:
                statements:
                  type: array
                  items:
                    oneOf:
                      - type: string
                      - type: object
                        required: [q]
                        properties:
                          q: {type: string}
                          params: {type: [array, object]}
      responses:
        "200":
          description: For each statement, `results` with `columns`, `rows` and its counters.
          content:
            application/json:
              schema: {type: array, items: {type: object, required: [results]}}
        "400": {$ref: "#/components/responses/HranaBadRequest"}
        "401": {$ref: "#/components/responses/HranaUnauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "411": {$ref: "#/components/responses/LengthRequired"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/HranaUnavailable"}
  /console:
    get:
      operationId: consoleRoot
      tags: [Console]
      summary: Redirect to the console
      x-permissions: []
      security: []
      responses:
        "301": {$ref: "#/components/responses/ToConsole"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /console/:
    get:
      operationId: console
      tags: [Console]
      summary: Get the console's page
      x-permissions: [ui]
      responses:
        "200":
          description: The page.
          content:
            text/html: {}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}
  /console/static/{file}:
    get:
      operationId: consoleFile
      tags: [Console]
      summary: Get a file of the console
      x-permissions: [ui]
      parameters:
        - {name: file, in: path, required: true, schema: {type: string}, example: console.js}
      responses:
        "200":
          description: The file.
          content:
            text/css: {}
            text/javascript: {}
            image/x-icon: {}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/TooManyPasswords"}
        "503": {$ref: "#/components/responses/Unavailable"}

components:
  securitySchemes:
    basic:
      type: http
      scheme: basic
      description: Required only if the node runs with `-auth`.
    token:
      type: http
      scheme: bearer
      description: "A JSON Web Token, if the node runs with `-auth-jwt-key-file`. The libSQL and MCP operations also accept `user:password`."

  parameters:
    after:
      name: after
      in: query
      description: >-
        The `raft_index` of a write. The node first waits until it has applied that write, for up to
        `timeout` and at most 30s.
      schema: {type: integer, minimum: 0, example: 1}
    at:
      name: at
      in: query
      description: Read the state just after this write, such as `4711.37`, or at this time. Needs the permission `history`.
      schema: {type: string}
    before:
      name: before
      in: query
      description: Like `at`, for the state just before the write or time.
      schema: {type: string}
    undo_user:
      name: user
      in: query
      description: Undo only the writes of this user.
      schema: {type: string}
    undo_table:
      name: table
      in: query
      description: Undo only these tables, separated by commas.
      schema: {type: string}
    copy:
      name: copy
      in: query
      description: Restore these tables under other names, and undo only what `table` names.
      schema: {type: string}
    skip:
      name: skip
      in: query
      description: How many conflicts the undo accepts. A value that has changed again stays, and the rest of its row is reverted.
      schema: {type: integer, minimum: 0, default: 0}
    whole_rows:
      name: whole_rows
      in: query
      description: A row that has changed since in any column is a conflict, and stays as it is.
      schema: {$ref: "#/components/schemas/Switch"}
    undo_mcp:
      name: mcp
      in: query
      description: With `user`, undo only the writes from MCP's tool `write`.
      schema: {$ref: "#/components/schemas/Switch"}
    inexact:
      name: inexact
      in: query
      description: Accept a past state whose replay may differ from the original.
      schema: {$ref: "#/components/schemas/Switch"}
    associative:
      name: associative
      in: query
      description: Return each row as an object.
      schema: {$ref: "#/components/schemas/Switch"}
    atomic:
      name: atomic
      in: query
      description: Every error ends the request and undoes all of it, also its committed transactions. Errors that only some members may have do not.
      schema: {$ref: "#/components/schemas/Switch"}
    bail:
      name: bail
      in: query
      description: End the script at the first error.
      schema: {$ref: "#/components/schemas/Switch"}
    script:
      name: script
      in: query
      description: Take the parameters and rules of `/db/script`, in place of those of `/db/request`.
      schema: {$ref: "#/components/schemas/Switch"}
    blob_array:
      name: blob_array
      in: query
      description: Return BLOBs as arrays of numbers instead of base64.
      schema: {$ref: "#/components/schemas/Switch"}
    compress:
      name: compress
      in: query
      description: Compress the backup with gzip.
      schema: {$ref: "#/components/schemas/Switch"}
    db_timeout:
      name: db_timeout
      in: query
      description: Maximum time for running the statements.
      schema: {$ref: "#/components/schemas/Duration"}
    errors:
      name: errors
      in: query
      description: "Return only `error` (`v1`) or only `error_v2` (`v2`). With any other value, both."
      schema: {type: string}
    fmt:
      name: fmt
      in: query
      description: A SQLite file in WAL mode (`binary`) or in rollback journal mode (`delete`), or SQL text.
      schema: {type: string, enum: [binary, delete, sql], default: binary}
    fmt_of_query:
      name: fmt
      in: query
      description: "`csv` returns the result of one statement as CSV, as the header `Accept: text/csv` does."
      schema: {type: string, enum: [json, csv], default: json}
    freshness:
      name: freshness
      in: query
      description: With level `none`, the maximum time since the node heard from the leader.
      schema: {$ref: "#/components/schemas/Duration"}
    freshness_strict:
      name: freshness_strict
      in: query
      description: Also apply `freshness` to the age of the node's data. Requires `freshness`.
      schema: {$ref: "#/components/schemas/Switch"}
    immediate:
      name: immediate
      in: query
      description: Wait for the write lock, as `BEGIN IMMEDIATE` does.
      schema: {$ref: "#/components/schemas/Switch"}
    interactive:
      name: interactive
      in: query
      description: Use `-transaction-interactive` instead of the usual time limits.
      schema: {$ref: "#/components/schemas/Switch"}
    key:
      name: key
      in: query
      description: Return only this part. For `/status`, a path such as `store.raft`.
      schema: {type: string}
    last:
      name: last
      in: query
      description: With `session`, no request follows, so temporary tables may have any size.
      schema: {$ref: "#/components/schemas/Switch"}
    level:
      name: level
      in: query
      description: Read consistency.
      schema: {type: string, enum: [none, weak, linearizable, strong, auto], default: weak}
    linearizable_timeout:
      name: linearizable_timeout
      in: query
      description: "Maximum time to confirm a linearizable read. Default: 1s."
      schema: {$ref: "#/components/schemas/Duration"}
    node:
      name: node
      in: query
      description: ID of the node that accepted the queued write, if it is not this node.
      schema: {type: string}
    all_nodes:
      name: all
      in: query
      description: Include the queues of all members.
      schema: {$ref: "#/components/schemas/Switch"}
    noleader:
      name: noleader
      in: query
      description: Do not require a leader, and answer on this node.
      schema: {$ref: "#/components/schemas/Switch"}
    nonvoters:
      name: nonvoters
      in: query
      description: Also list read-only nodes.
      schema: {$ref: "#/components/schemas/Switch"}
    not_utf8:
      name: not_utf8
      in: query
      description: Accept SQL text that is not UTF-8, and store its bytes unchanged.
      schema: {$ref: "#/components/schemas/Switch"}
    pretty:
      name: pretty
      in: query
      description: Indent the JSON.
      schema: {$ref: "#/components/schemas/Switch"}
    samples:
      name: samples
      in: query
      description: Add the queue's metrics of the last half hour.
      schema: {$ref: "#/components/schemas/Switch"}
    samples_at:
      name: at
      in: query
      description: Only the last sample up to this time. Not with `since`.
      schema: {type: string, format: date-time}
    samples_since:
      name: since
      in: query
      description: Only the samples after this time.
      schema: {type: string, format: date-time}
    samples_key:
      name: key
      in: query
      description: Only these sections, separated by commas.
      schema: {type: string}
    q:
      name: q
      in: query
      required: true
      description: The statement.
      schema: {type: string, minLength: 1, examples: ["SELECT 1"]}
    qualify_columns:
      name: qualify_columns
      in: query
      description: Prefix each column name with its table.
      schema: {$ref: "#/components/schemas/Switch"}
    queue:
      name: queue
      in: query
      description: Put the request into the write queue, and respond with its sequence number.
      schema: {$ref: "#/components/schemas/Switch"}
    raft_index:
      name: raft_index
      in: query
      description: Return the index of the Raft log entry.
      schema: {$ref: "#/components/schemas/Switch"}
    read_only:
      name: read_only
      in: query
      description: Make statements that write fail.
      schema: {$ref: "#/components/schemas/Switch"}
    redirect:
      name: redirect
      in: query
      description: Redirect to the leader instead of forwarding the request.
      schema: {$ref: "#/components/schemas/Switch"}
    results:
      name: results
      in: query
      description: With `queue` and `wait`, return the results even if no statement failed.
      schema: {$ref: "#/components/schemas/Switch"}
    retries:
      name: retries
      in: query
      description: How many pooled connections to the leader to try before opening a new one.
      schema: {type: integer, format: int64}
    sequence_number:
      name: sequence_number
      in: query
      description: The number of a queued write.
      schema: {type: integer, format: int64, minimum: 0}
    from:
      name: from
      in: query
      description: The lowest sequence number of a dead letter.
      schema: {type: integer, format: int64, minimum: 0}
    to:
      name: to
      in: query
      description: The highest sequence number of a dead letter.
      schema: {type: integer, format: int64, minimum: 0}
    limit:
      name: limit
      in: query
      description: The maximum number of dead letters to list.
      schema: {type: integer, format: int64, minimum: 0}
    letter_user:
      name: user
      in: query
      description: Only the dead letters of this user.
      schema: {type: string, minLength: 1}
    letter_error:
      name: error
      in: query
      description: Only the dead letters with this error, as `dead_letter_summary` has it.
      schema: {type: string, minLength: 1}
    letter_table:
      name: table
      in: query
      description: Only the dead letters that write to this table or view.
      schema: {type: string, minLength: 1}
    force:
      name: force
      in: query
      description: Also resend dead letters that may have been stored, or depend on stored statements.
      schema: {type: string}
    session:
      name: session
      in: query
      description: The body begins with the `session` of the previous response, or with an empty string.
      schema: {$ref: "#/components/schemas/Switch"}
    split:
      name: split
      in: query
      description: Check each statement of a string separately.
      schema: {$ref: "#/components/schemas/Switch"}
    stop:
      name: stop
      in: query
      required: true
      description: The `id` of a running read, or the name in `applying`, such as `4711.1`.
      schema: {type: string}
    sync:
      name: sync
      in: query
      description: Wait until the node has caught up with the leader.
      schema: {$ref: "#/components/schemas/Switch"}
    tables:
      name: tables
      in: query
      description: With `fmt=sql`, dump only these tables and views, separated by commas.
      schema: {type: string}
    threshold:
      name: threshold
      in: query
      required: true
      description: Log requests that take longer. `0s` turns the log off.
      schema: {$ref: "#/components/schemas/Duration"}
    timeout:
      name: timeout
      in: query
      description: "Maximum time to wait for another node or for the queue. Default: 30s."
      schema: {$ref: "#/components/schemas/Duration"}
    timings:
      name: timings
      in: query
      description: Return how long the request and each statement took.
      schema: {$ref: "#/components/schemas/Switch"}
    trailing_logs:
      name: trailing_logs
      in: query
      description: How many log entries to keep.
      schema: {type: integer, format: int64}
    transaction:
      name: transaction
      in: query
      description: Run all statements or none.
      schema: {$ref: "#/components/schemas/SwitchOnlyOn"}
    atomic_as_transaction:
      name: atomic
      in: query
      description: Another name for `transaction`.
      schema: {$ref: "#/components/schemas/Switch"}
    vacuum:
      name: vacuum
      in: query
      description: Leave out free pages. Only with `fmt=binary`.
      schema: {$ref: "#/components/schemas/Switch"}
    ver:
      name: ver
      in: query
      description: With `2`, return the members as an array.
      schema: {type: string, enum: ["1", "2"]}
    verbatim:
      name: verbatim
      in: query
      description: Return values as they are stored, whatever the type of their column.
      schema: {$ref: "#/components/schemas/Switch"}
    wait:
      name: wait
      in: query
      description: Respond when the work is done.
      schema: {$ref: "#/components/schemas/SwitchOnlyOn"}
    name:
      name: name
      in: path
      required: true
      description: The `transaction` of the response that began the transaction.
      schema: {type: string, minLength: 1}
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: A repeated write with the same key and user is not run again, and gets the first outcome.
      schema: {type: string, pattern: "^[!-~]{1,255}$"}

  headers:
    ServedBy:
      description: Address of the node that ran the request.
      schema: {type: string}
    QueueNode:
      description: Percent-encoded ID of the node that has accepted the queued write.
      schema: {type: string}
    SequenceNumber:
      description: Number of the queued write.
      schema: {type: integer, format: int64}
    Outcome:
      description: Whether a write that has failed as a whole may be stored. Absent, it may.
      schema: {type: string, enum: [not-stored, unknown]}
    Replayed:
      description: The response is that of an earlier request with the same `Idempotency-Key`.
      schema: {type: string, enum: ["true"]}
    RetryAfter:
      description: Seconds to wait before the next request.
      schema: {type: integer}

  requestBodies:
    Statements:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Statements"}
    OptionalStatements:
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Statements"}
    StatementsOrText:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Statements"}
        text/plain:
          schema: {type: string, description: One statement., examples: ["SELECT 1"]}

  responses:
    Events:
      description: >-
        Server-sent events, each with a whole response of /db/query. After the event `unavailable`, whose data
        has an `error`, the stream ends and the client should reconnect. An idle stream gets the event `alive`.
      content:
        text/event-stream:
          schema: {type: string}
    McpRefusal:
      description: >-
        The request is invalid (400), lacks the permission (401), has an unknown method (404), or exceeds
        1 MiB (413). An error in HTTP itself is plain text.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/McpResponse"}
        text/plain:
          schema: {type: string}
    Done: {description: Success. No body.}
    Results:
      description: The request ran or was queued, or it failed as a whole with `error`.
      headers:
        X-Rqlite-Served-By: {$ref: "#/components/headers/ServedBy"}
        X-Rqlite-Node: {$ref: "#/components/headers/QueueNode"}
        X-Rqlite-Sequence-Number: {$ref: "#/components/headers/SequenceNumber"}
        X-Rqlite-Outcome: {$ref: "#/components/headers/Outcome"}
        Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Results"}
    ResultsOrCsv:
      description: The results. JSON may have an `error`; a response with CSV is aborted instead.
      headers:
        X-Rqlite-Served-By: {$ref: "#/components/headers/ServedBy"}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Results"}
        text/csv:
          schema: {type: string}
    Syntax:
      description: One result for each statement.
      content:
        application/json:
          schema:
            type: object
            required: [results]
            properties:
              results:
                type: array
                items:
                  type: object
                  required: [original]
                  additionalProperties: false
                  properties:
                    original: {type: string}
                    rewritten: {type: string, description: "If the syntax is valid, the same SQL."}
                    error: {type: string}
                    script_error: {type: string, description: "With `split`, why the console would refuse a script with this statement."}
              time: {type: number}
    Threshold:
      description: The current threshold.
      content:
        application/json:
          schema:
            type: object
            required: [threshold]
            properties:
              threshold: {$ref: "#/components/schemas/Duration"}
    ToLeader:
      description: With `redirect`, another node leads.
      headers:
        Location: {description: The same request at the leader., required: true, schema: {type: string}}
    ToConsole:
      description: A relative redirect to `console/`.
      headers:
        Location: {required: true, schema: {type: string}}
    BadRequest:
      description: The body or a parameter is invalid.
      content:
        text/plain:
          schema: {type: string}
    Unauthorized: {description: The credentials are wrong or lack a permission.}
    Forbidden:
      description: A web page of another origin sent the request.
      content:
        text/plain:
          schema: {type: string}
    NotFound:
      description: There is no such file.
      content:
        text/plain:
          schema: {type: string}
    JobCancelled:
      description: The job that reads the history was cancelled.
      content:
        text/plain:
          schema: {type: string}
    DiskFull:
      description: The disk has too little free space.
      content:
        text/plain:
          schema: {type: string}
    QueueTimeout:
      description: >-
        `wait` timed out for a flush, a lookup, or a write with an `Idempotency-Key`, which you may send again.
        Other writes get this status only from a node that stops without a working spool.
      headers:
        X-Rqlite-Node: {$ref: "#/components/headers/QueueNode"}
        X-Rqlite-Sequence-Number: {$ref: "#/components/headers/SequenceNumber"}
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
      content:
        text/plain:
          schema: {type: string}
    LengthRequired:
      description: The request has neither `Content-Length` nor chunks. Nothing has changed.
      content:
        text/plain:
          schema: {type: string}
    TooLarge:
      description: The request is too large, or needs too much memory.
      content:
        text/plain:
          schema: {type: string}
    KeyReused:
      description: The `Idempotency-Key` was used for a different request.
      content:
        text/plain:
          schema: {type: string}
    TooManyPasswords:
      description: Too many password checks of this client are waiting.
      headers:
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
      content:
        text/plain:
          schema: {type: string}
    Failed:
      description: The operation failed, or its outcome is unknown. The text says which.
      content:
        text/plain:
          schema: {type: string}
    NoSuchNode:
      description: No member has this ID.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/ClusterError"}
    ClusterFailed:
      description: The change was refused or failed, or its outcome is unknown. The error says which.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/ClusterError"}
        text/plain:
          schema: {type: string}
    ClusterUnavailable:
      description: The node is starting, stopping or overloaded, or has no leader.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/ClusterError"}
        text/plain:
          schema: {type: string}
    NoLeaderToRedirectTo:
      description: With `redirect`, there is no leader.
      content:
        text/plain:
          schema: {type: string}
    Unavailable:
      description: The node is starting, stopping or overloaded, or has no leader.
      headers:
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
      content:
        text/plain:
          schema: {type: string}
    StatementsUnavailable:
      description: The node is starting, stopping or overloaded, or has no leader. Nothing was stored.
      headers:
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
      content:
        text/plain:
          schema: {type: string}
        application/json:
          schema: {$ref: "#/components/schemas/Results"}
    TransactionEnded:
      description: The commit or rollback succeeded.
      headers:
        Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Results"}
    TransactionResults:
      description: The statements ran, and the transaction is open.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Results"}
      links:
        runInTransaction:
          operationId: runInTransaction
          parameters: {name: "$response.body#/transaction"}
        commit:
          operationId: commit
          parameters: {name: "$response.body#/transaction"}
        rollback:
          operationId: rollback
          parameters: {name: "$response.body#/transaction"}
        rollbackByPost:
          operationId: rollbackByPost
          parameters: {name: "$response.body#/transaction"}
    TransactionBadRequest:
      description: The request is invalid, and had no effect.
      content:
        text/plain:
          schema: {type: string}
        application/json:
          schema: {$ref: "#/components/schemas/Results"}
    TransactionNotFound:
      description: There is no such open transaction.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Results"}
    TransactionConflict:
      description: Another write changed a result. Nothing is stored; begin again.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Results"}
    TransactionFailed:
      description: |
        Not committed, because a statement failed or the `Idempotency-Key` was used for a different
        request. The transaction is still open if the response has `transaction`.
      content:
        text/plain:
          schema: {type: string}
        application/json:
          schema: {$ref: "#/components/schemas/Results"}
    TransactionUnknown:
      description: The outcome is unknown. Repeat a commit; after other requests, roll back.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Results"}
    HranaPipeline:
      description: One result for each request.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/HranaPipelineResult"}
    HranaBadRequest:
      description: The request or its baton is invalid.
      content:
        text/plain:
          schema: {type: string}
        application/json:
          schema: {$ref: "#/components/schemas/HranaFailure"}
    HranaUnauthorized:
      description: The credentials are wrong or lack the permission.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/HranaFailure"}
    HranaUnavailable:
      description: The node is starting, stopping or overloaded, or has no leader.
      headers:
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
      content:
        text/plain:
          schema: {type: string}
        application/json:
          schema: {$ref: "#/components/schemas/HranaFailure"}

  schemas:
    McpTool:
      type: string
      description: The tool of an MCP call.
      enum: [schema, query, dry_run, write, history, preview_undo, undo]
    McpRequest:
      type: object
      required: [jsonrpc, method]
      properties:
        jsonrpc: {const: "2.0"}
        id: {type: [string, integer], description: A notification has none.}
        method:
          anyOf:
            - enum: [tools/call, tools/list, server/discover, initialize, ping]
            - {type: string, pattern: ^notifications/}
        params:
          type: object
          properties:
            name: {$ref: "#/components/schemas/McpTool"}
            arguments: {type: object, description: "`tools/list` returns their schemas."}
            _meta: {type: object, description: Required in revision 2026-07-28.}
    McpResponse:
      type: object
      required: [jsonrpc]
      oneOf: [{required: [id, result]}, {required: [error]}]
      additionalProperties: false
      properties:
        jsonrpc: {const: "2.0"}
        id: {type: [string, integer, "null"]}
        result:
          type: object
          description: These fields are those of `tools/call`. The protocol's specification has the others.
          properties:
            isError: {type: boolean}
            content:
              type: array
              items:
                type: object
                required: [type, text]
                properties:
                  type: {const: text}
                  text: {type: string, maxLength: 32768}
        error:
          type: object
          required: [code, message]
          properties:
            code: {type: integer}
            message: {type: string}
            data: {type: object}
    UndoPreview:
      type: object
      required: [write, tables, schema, conflict_count, conflicts, warnings]
      properties:
        error: {type: string, description: Only with status 409.}
        write: {type: string}
        tables:
          type: array
          items:
            type: object
            required: [table, restore, revert, remove, conflicts]
            properties:
              table: {type: string}
              restore: {type: integer}
              revert: {type: integer}
              remove: {type: integer}
              conflicts: {type: integer}
              changed_since: {type: integer}
        schema:
          type: array
          items:
            type: object
            required: [action, type, name]
            properties:
              action: {enum: [create, drop, replace, copy]}
              type: {enum: [table, view, index, trigger, pragma]}
              name: {type: string}
        write_count: {type: integer}
        writes:
          type: array
          description: Groups of similar writes, each with one example. At most 20 for one user.
          maxItems: 100
          items:
            type: object
            required: [user, writes, rows, statement]
            properties:
              user: {type: string}
              writes: {type: integer}
              rows: {type: integer}
              statement: {type: string}
        undone_by: {type: string}
        conflict_count: {type: integer}
        conflicts:
          type: array
          maxItems: 100
          items:
            type: object
            required: [table, key, reason]
            properties:
              table: {type: string}
              key: {type: string}
              reason: {type: string}
              before: {type: object}
              after: {type: object}
              now: {type: object}
        warnings: {type: array, items: {type: string}}
    Switch:
      description: A switch without a value is on.
      type: boolean
    SwitchOnlyOn:
      description: Omit this switch to turn it off.
      type: boolean
      enum: [true]
    Duration:
      type: string
      pattern: "^(0|([0-9]+(\\.[0-9]+)?(ns|us|µs|ms|s|m|h))+)$"
      examples: [500ms, 1m30s]

    Statements:
      description: Empty only in a transaction, or with `queue` and `wait`.
      type: array
      items:
        oneOf:
          - {type: string, description: SQL without parameters.}
          - description: SQL, followed by positional parameters or by objects with named ones.
            type: array
            minItems: 1
            prefixItems:
              - type: string
            items:
              oneOf:
                - $ref: "#/components/schemas/Value"
                - type: object
                  additionalProperties: {$ref: "#/components/schemas/Value"}
      examples:
        - ["CREATE TABLE IF NOT EXISTS crew (name TEXT)", ["INSERT INTO crew VALUES(?)", "Fiona"]]
        - [["SELECT :number, x'0102', NULL, 1.5", {number: 7}], "SELECT * FROM missing"]
    Value:
      description: |
        An array of bytes is a BLOB. So is a parameter of the form `x'0102'`. In results, BLOBs are
        base64 strings by default.
      type: [string, number, boolean, "null", array]
      items: {type: integer, minimum: 0, maximum: 255}
    Results:
      type: object
      required: [results]
      additionalProperties: false
      properties:
        results: {type: array, items: {$ref: "#/components/schemas/Result"}}
        error: {type: string, description: Why the request failed as a whole.}
        changes:
          description: Of a dry run that has reached its end, the rows that would change in each table.
          type: object
          additionalProperties:
            type: object
            additionalProperties: false
            properties:
              insert: {type: integer, format: int64}
              update: {type: integer, format: int64}
              delete: {type: integer, format: int64}
        schema_changed: {type: boolean, description: The request of a dry run would change the schema.}
        warnings: {type: array, items: {type: string}, description: "Of a dry run, the consequences that are switched off."}
        transaction: {type: string, description: "The transaction's name, while it is open."}
        undone: {type: boolean, description: "A script has run, and nothing of it is stored."}
        session: {type: string, description: "With `session`, the first string of the next request."}
        time: {type: number, description: "With `timings`, in seconds."}
        sequence_number: {type: integer, format: int64, description: With `queue`.}
        raft_index: {type: integer, format: int64, description: With `raft_index`.}
    Result:
      description: The result of one statement. Numbers that are 0 are omitted.
      type: object
      additionalProperties: false
      properties:
        columns: {type: array, items: {type: string}}
        types:
          description: In the order of `columns`, or with `associative` by column name.
          type: [array, object]
          items: {type: string}
          additionalProperties: {type: string}
        values:
          description: The rows. Omitted if there are none.
          type: array
          items: {type: array, items: {$ref: "#/components/schemas/Value"}}
        rows:
          description: The rows, with `associative`. Null for a statement without columns.
          type: [array, "null"]
          items: {type: object, additionalProperties: {$ref: "#/components/schemas/Value"}}
        last_insert_id: {type: integer, format: int64}
        rows_affected: {type: integer, format: int64}
        time: {type: number, description: "With `timings`, in seconds."}
        error: {type: string}
        error_v2:
          type: object
          required: [message]
          additionalProperties: false
          properties:
            message: {type: string}
            sqlite:
              type: object
              required: [code, extended_code]
              additionalProperties: false
              properties:
                code: {type: integer}
                extended_code: {type: integer}
                system_errno: {type: integer}

    QueuedRequest:
      type: object
      required: [sequence_number, state]
      additionalProperties: false
      properties:
        sequence_number: {type: integer, minimum: 0}
        state: {type: string, enum: [queued, persisted, applied, failed, unknown]}
        results: {type: array, items: {$ref: "#/components/schemas/Result"}}
        error: {type: string}
        hint: {type: string}
    Sender:
      type: object
      required: [user, requests, rows, failed_requests]
      properties:
        user: {type: string}
        requests: {type: integer}
        rows: {type: integer}
        failed_requests: {type: integer}
    Queue:
      type: object
      required: [depth, capacity]
      additionalProperties: false
      properties:
        depth: {type: integer, description: Accepted requests that wait for a batch.}
        bytes: {type: integer, description: The encoded size of those in memory.}
        backlog: {type: integer, description: Those that wait only in the spool.}
        spool_bytes: {type: integer}
        spool_max_bytes: {type: integer}
        node: {type: string}
        samples:
          type: object
          description: With `samples`, the queue's part of them, and the present time by the node's clock.
          properties:
            time: {type: string, format: date-time}
            values: {$ref: "#/components/schemas/Samples"}
        other_nodes:
          type: object
          description: With `all`, the same object or an `error` for each other member, by its ID.
          additionalProperties: {type: object}
        dead_letters: {type: integer}
        dead_letters_full: {type: boolean}
        dead_letter_summary:
          type: array
          items:
            type: object
            required: [error, table, rows, dead_letters]
            properties:
              error: {type: string}
              other_error: {type: string, description: Another error in the same letters.}
              table: {type: string}
              user: {type: string, description: "Absent for unnamed senders, and beyond the 100 largest groups."}
              rows: {type: integer, description: Each statement counts as one.}
              dead_letters: {type: integer}
        accepted_requests: {type: integer, description: Since the node's start.}
        executed_requests: {type: integer, description: "Of those, with or without an error."}
        senders:
          type: object
          description: The requests that were executed in the last `seconds`. Absent if none had a user.
          properties:
            seconds: {type: integer}
            users: {type: integer}
            requests: {type: integer}
            rows: {type: integer, description: Each statement counts as one.}
            failed_requests: {type: integer}
            busiest:
              type: array
              description: The users with at least a hundredth of the rows.
              items: {$ref: "#/components/schemas/Sender"}
            failing:
              type: array
              description: The 20 users with the most failed requests.
              items: {$ref: "#/components/schemas/Sender"}
        last_dead_letter: {type: string, description: Its sequence number.}
        in_flight: {type: integer, description: Requests in batches that were sent.}
        waiting_for_room: {type: integer, description: Requests that wait for free capacity.}
        oldest_age: {$ref: "#/components/schemas/Duration"}
        accepted: {type: integer, description: Highest sequence number that was accepted.}
        persisted: {type: integer, description: Highest sequence number in the log.}
        applied: {type: integer, description: Highest sequence number that was applied.}
        failed_requests: {type: integer}
        last_failures:
          type: array
          items:
            type: object
            required: [sequence_number, error]
            properties:
              sequence_number: {type: integer}
              error: {type: string}
        capacity: {type: integer}
        batch_size: {type: integer}
        max_bytes: {type: integer}
        timeout: {$ref: "#/components/schemas/Duration"}

    Resent:
      type: object
      required: [stored, failed, skipped]
      additionalProperties: false
      properties:
        stored: {type: integer}
        failed: {type: integer, description: "Failed again, and remain dead letters."}
        skipped: {type: integer, description: "Need `force`, or are larger than the queue."}
        error: {type: string}

    ClusterError:
      type: object
      required: [error]
      properties:
        error: {type: string}
    NodeId:
      type: object
      required: [id]
      additionalProperties: false
      properties:
        id: {type: string}
    Node:
      type: object
      required: [id, addr, version, voter, reachable, leader]
      additionalProperties: false
      properties:
        id: {type: string}
        api_addr: {type: string, description: "URL of the HTTP API, if the node is reachable."}
        addr: {type: string, description: Raft address.}
        version: {type: string}
        voter: {type: boolean}
        reachable: {type: boolean}
        leader: {type: boolean}
        level: {type: integer, description: Highest cluster level that the node supports.}
        time: {type: number, description: Response time in seconds.}
        time_s: {$ref: "#/components/schemas/Duration"}
        error: {type: string, description: Why the node is not reachable.}
    ScrubFindings:
      type: object
      additionalProperties: false
      properties:
        differing:
          description: By node ID, the tables in which the node differs from the majority.
          type: object
          additionalProperties: {type: array, items: {type: string}}
        disputed:
          description: Tables that differ, with no majority for any version.
          type: array
          items: {type: string}
        damaged:
          description: By table, the corruption that was found.
          type: object
          additionalProperties: {type: string}
        left_out:
          description: IDs of the nodes that did not respond.
          type: array
          items: {type: string}
    Samples:
      type: array
      items:
        type: object
        additionalProperties: false
        properties:
          timestamp: {type: string, format: date-time}
          values: {type: object, description: By section and name., additionalProperties: {type: object}}
    Activity:
      type: object
      required: [running, slowest]
      additionalProperties: false
      properties:
        running:
          type: array
          items:
            type: object
            additionalProperties: false
            properties:
              id: {type: integer}
              sql: {type: string}
              user: {type: string}
              client: {type: string}
              forwarded: {type: boolean}
              stop: {type: string, description: "What cancels it on this node: its ID, or the name in `applying`."}
              mcp_tool: {$ref: "#/components/schemas/McpTool"}
              seconds: {type: number}
        slowest:
          type: array
          items:
            type: object
            additionalProperties: false
            properties:
              sql: {type: string}
              kind: {type: string}
              seconds: {type: number}
              total_seconds: {type: number}
              runs: {type: integer}
              ended_seconds_ago: {type: number}
              stopped: {type: boolean, description: Its last run was cut short.}
        applying:
          description: The write that the node is applying.
          type: object
          additionalProperties: false
          properties:
            request: {type: string}
            sql: {type: string}
            user: {type: string}
            seconds: {type: number}
            long: {type: boolean, description: Whether it is a long write. Only those can be cancelled.}

    HranaExecuteRequest:
      type: object
      required: [stmt]
      properties:
        stmt: {$ref: "#/components/schemas/HranaStatement"}
      examples:
        - stmt: {sql: "SELECT 1"}
    HranaBatchRequest:
      type: object
      required: [batch]
      properties:
        batch: {$ref: "#/components/schemas/HranaBatch"}
    HranaCursorRequest:
      type: object
      required: [batch]
      properties:
        baton: {$ref: "#/components/schemas/HranaBaton"}
        batch: {$ref: "#/components/schemas/HranaBatch"}
    HranaPipelineRequest:
      type: object
      required: [requests]
      properties:
        baton: {$ref: "#/components/schemas/HranaBaton"}
        requests:
          type: array
          items:
            type: object
            required: [type]
            properties:
              type: {$ref: "#/components/schemas/HranaRequestType"}
              stmt: {$ref: "#/components/schemas/HranaStatement", description: Required for `execute`.}
              batch: {$ref: "#/components/schemas/HranaBatch", description: Required for `batch`.}
              sql: {type: [string, "null"], description: "For `sequence`, `describe` and `store_sql`."}
              sql_id: {type: [integer, "null"], description: "For the same, and for `close_sql`."}
      examples:
        - requests:
            - {type: execute, stmt: {sql: "SELECT ?, 1.5, 'a', x'01', NULL", args: [{type: integer, value: "7"}]}}
            - {type: batch, batch: {steps: [{stmt: {sql: "SELECT 1"}}, {stmt: {sql: "SELECT missing"}}]}}
            - {type: describe, sql: "SELECT :a"}
            - {type: get_autocommit}
            - {type: close}
    HranaRequestType:
      type: string
      enum: [execute, batch, sequence, describe, store_sql, close_sql, get_autocommit, close]
    HranaBaton:
      description: The state of a stream. Null opens a stream, and in a response means that it is closed.
      type: [string, "null"]
    HranaStatement:
      description: Has either `sql`, or the `sql_id` of a `store_sql` request.
      type: object
      properties:
        sql: {type: [string, "null"], examples: ["SELECT 1"]}
        sql_id: {type: [integer, "null"]}
        args: {type: array, items: {$ref: "#/components/schemas/HranaValue"}}
        named_args:
          type: array
          items:
            type: object
            required: [name, value]
            properties:
              name: {type: string, minLength: 1}
              value: {$ref: "#/components/schemas/HranaValue"}
        want_rows: {type: boolean, default: true}
    HranaBatch:
      type: object
      properties:
        steps:
          type: array
          items:
            type: object
            required: [stmt]
            properties:
              stmt: {$ref: "#/components/schemas/HranaStatement"}
              condition: {$ref: "#/components/schemas/HranaCondition"}
      examples:
        - steps:
            - stmt: {sql: "SELECT 1"}
            - {stmt: {sql: "SELECT 2"}, condition: {type: error, step: 0}}
    HranaCondition:
      type: [object, "null"]
      required: [type]
      properties:
        type: {type: string, enum: [ok, error, not, and, or, is_autocommit]}
        step: {type: integer, minimum: 0, description: "For `ok` and `error`, an earlier step."}
        cond: {$ref: "#/components/schemas/HranaCondition"}
        conds: {type: array, items: {$ref: "#/components/schemas/HranaCondition"}}
    HranaValue:
      type: object
      required: [type]
      properties:
        type: {type: string, enum: ["null", integer, float, text, blob]}
        value: {type: [string, number], description: "A number for `float`, a string for `integer` and `text`."}
        base64: {type: string, description: For `blob`.}
    HranaColumns:
      type: array
      items:
        type: object
        required: [name, decltype]
        properties:
          name: {type: string}
          decltype: {type: [string, "null"]}
    HranaStatementResult:
      type: object
      required: [cols, rows, affected_row_count, last_insert_rowid, rows_read, rows_written, query_duration_ms]
      additionalProperties: false
      properties:
        cols: {$ref: "#/components/schemas/HranaColumns"}
        rows: {type: array, items: {type: array, items: {$ref: "#/components/schemas/HranaValue"}}}
        affected_row_count: {type: integer}
        last_insert_rowid: {type: [string, "null"], description: Only after an INSERT.}
        rows_read: {type: integer, description: The rows that the statement has returned.}
        rows_written: {type: integer}
        query_duration_ms: {type: number}
    HranaBatchResult:
      description: A step that did not run is null in both arrays.
      type: object
      required: [step_results, step_errors]
      additionalProperties: false
      properties:
        step_results:
          type: array
          items:
            oneOf: [{$ref: "#/components/schemas/HranaStatementResult"}, {type: "null"}]
        step_errors:
          type: array
          items:
            oneOf: [{$ref: "#/components/schemas/HranaError"}, {type: "null"}]
    HranaDescription:
      type: object
      required: [params, cols, is_explain, is_readonly]
      additionalProperties: false
      properties:
        params:
          type: array
          items: {type: object, properties: {name: {type: [string, "null"]}}}
        cols: {$ref: "#/components/schemas/HranaColumns"}
        is_explain: {type: boolean}
        is_readonly: {type: boolean}
    HranaPipelineResult:
      type: object
      required: [baton, base_url, results]
      additionalProperties: false
      properties:
        baton: {$ref: "#/components/schemas/HranaBaton"}
        base_url: {type: [string, "null"], description: A URL that keeps `PRAGMA foreign_keys`.}
        results:
          type: array
          items:
            type: object
            required: [type]
            additionalProperties: false
            properties:
              type: {type: string, enum: [ok, error]}
              error: {$ref: "#/components/schemas/HranaError"}
              response:
                type: object
                required: [type]
                additionalProperties: false
                properties:
                  type: {$ref: "#/components/schemas/HranaRequestType"}
                  is_autocommit: {type: boolean}
                  result:
                    oneOf:
                      - $ref: "#/components/schemas/HranaStatementResult"
                      - $ref: "#/components/schemas/HranaBatchResult"
                      - $ref: "#/components/schemas/HranaDescription"
    HranaError:
      type: object
      required: [message, code]
      properties:
        message: {type: string}
        code: {type: string, examples: [SQLITE_BUSY]}
    HranaFailure:
      allOf:
        - $ref: "#/components/schemas/HranaError"
        - type: object
          required: [error]
          properties:
            error:
              description: "`true`, or the message for `POST /`."
              oneOf: [{const: true}, {type: string}]
