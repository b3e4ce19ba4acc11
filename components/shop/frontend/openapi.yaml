openapi: 3.1.0
info:
  title: Bookshop
  version: 0.1.0
  license:
    name: Apache-2.0 OR MIT
  description: |
    The online bookshop: a catalogue, checkouts, and the resulting orders.

    All responses allow cross-origin reads (`Access-Control-Allow-Origin: *`). Every path responds to `OPTIONS` with 204. A path that
    supports `GET` also supports `HEAD`. Other methods get 405 with `Allow`. Errors have the form
    `{"error": {"code", "message"}}`.

    Logging in returns a token. Clients send it as `Authorization: Bearer`, and browsers as a cookie. The cookie is accepted only from the
    shop's own page. A session is required under `/me`, and for an order that was placed with a session. Such an order appears
    unknown to all clients except its owner.
servers:
  - url: /
paths:
  /:
    get:
      operationId: page
      summary: The shop page
      responses:
        '200':
          description: The HTML page. Its assets are under `/page/`.
          content:
            text/html: {}
  /openapi.yaml:
    get:
      operationId: description
      summary: This OpenAPI document
      responses:
        '200':
          description: An OpenAPI document.
          content:
            application/yaml: {}
  /books:
    get:
      operationId: books
      summary: The catalogue
      responses:
        '200':
          description: Every book that the shop sells.
          content:
            application/json:
              schema:
                type: object
                required: [books, stockIsLive]
                additionalProperties: false
                properties:
                  books:
                    type: array
                    items: {$ref: '#/components/schemas/CatalogueBook'}
                  stockIsLive:
                    description: Whether `stock` is the current stock. If false, the current stock is unknown and `stock` is the initial stock.
                    type: boolean
        '503': {$ref: '#/components/responses/Unavailable'}
  /orders/{orderId}:
    get:
      operationId: order
      summary: The record of an order
      description: An acknowledged order survives host failures. Storage is bounded, and the oldest finished orders are evicted when it is full.
      parameters:
        - {$ref: '#/components/parameters/OrderId'}
      responses:
        '200':
          description: The order exists.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OrderRecord'}
        '404': {$ref: '#/components/responses/UnknownOrder'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /checkout:
    post:
      operationId: checkout
      summary: Orders books
      description: |
        Decides an order. A rejection is a normal response: 200 with `Order Rejected` and the reason.

        The body is parsed as JSON regardless of `Content-Type`, with at most 32 levels of nesting. Unknown fields are ignored, and `null`
        is treated as an omitted field. Only types are validated before the decision: an order without books, for example, gets
        `Order Rejected` rather than an HTTP error. An order with a session is added to that customer's orders. An expired session is ignored.
      parameters:
        - name: Idempotency-Key
          in: header
          required: false
          description: |
            A string that the client chooses for this order. Within 24 hours, the same request with the same key gets the same response
            and creates no second order.
          schema:
            type: string
            pattern: '^[!-~]{1,255}$'
      requestBody:
        required: true
        description: At most 1 MiB.
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Checkout'}
            examples:
              good:
                summary: An order that is approved
                value:
                  user: {name: John Doe, contact: john.doe@example.com}
                  creditCard: {number: 4111 1111 1111 1111, expirationDate: 12/2035, cvv: '123'}
                  items: [{name: Book A, quantity: 1}, {bookId: book-b, quantity: 2}]
                  billingAddress: {street: 123 Main St, city: Springfield, state: IL, zip: '62701', country: USA}
                  shippingMethod: Standard
                  giftWrapping: false
                  termsAccepted: true
              badCard:
                summary: An order whose card number has a wrong digit
                value:
                  user: {name: John Doe, contact: john.doe@example.com}
                  creditCard: {number: 4111 1111 1111 1112, expirationDate: 12/2035, cvv: '123'}
                  items: [{name: Book A, quantity: 1}]
                  termsAccepted: true
      responses:
        '200':
          description: The order is decided.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Decision'}
          links:
            order:
              operationId: order
              parameters:
                orderId: $response.body#/orderId
            cancel:
              operationId: cancel
              parameters:
                orderId: $response.body#/orderId
        '400':
          description: |
            The body is not JSON, a field has the wrong type, or the key is malformed (`INVALID_REQUEST`). The message names the
            location as a JSON path, such as `$.items[0].quantity`.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '409':
          description: |
            The stored response for this key has expired. The request was not executed again (`IDEMPOTENCY_KEY_EXPIRED`).
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '422':
          description: The key was sent with a different body within the last 24 hours (`IDEMPOTENCY_KEY_REUSED`).
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /orders/{orderId}/events:
    get:
      operationId: events
      summary: Live updates of an order
      description: |
        Server-sent events. The stream sends the order, in the format of `GET /orders/{orderId}`, immediately and after every change. It sends
        the event `end` once the order is rejected, failed or delivered. A line is sent at least every ten seconds. A stream ends after five
        minutes, and browsers reconnect automatically.
      parameters:
        - {$ref: '#/components/parameters/OrderId'}
        - name: Last-Event-ID
          in: header
          required: false
          description: Sent by a browser when it reconnects.
          schema: {type: string, maxLength: 100, pattern: '^[!-~]*$'}
      responses:
        '200':
          description: The order exists.
          content:
            text/event-stream: {}
        '204':
          description: The last event was `end`. Browsers stop reconnecting after this response.
        '404': {$ref: '#/components/responses/UnknownOrder'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /orders/{orderId}/cancel:
    post:
      operationId: cancel
      summary: Cancels an order
      description: The order then fails, and nothing is charged. The order's `canCancel` indicates whether cancelling may succeed.
      parameters:
        - {$ref: '#/components/parameters/OrderId'}
      responses:
        '200':
          description: The order is cancelled.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OrderRecord'}
        '404': {$ref: '#/components/responses/UnknownOrder'}
        '409':
          description: |
            The decision to execute the order has already been made (`TOO_LATE_TO_CANCEL`), or the order is finished or not yet in the
            queue (`ORDER_NOT_OPEN`).
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /users:
    post:
      operationId: register
      summary: Creates an account and logs it in
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name, contact, password]
              properties:
                name: {type: string, minLength: 1, maxLength: 200}
                contact:
                  description: An e-mail address, with which the customer logs in.
                  type: string
                  format: email
                password:
                  description: Not a common password, and not the name or the address. Login accepts any Unicode normal form of the password.
                  type: string
                  minLength: 8
                  maxLength: 200
            example: {name: Ann Example, contact: ann@example.com, password: correct horse}
      responses:
        '201': {$ref: '#/components/responses/Session'}
        '400': {$ref: '#/components/responses/Invalid'}
        '409':
          description: An account with this address already exists (`ACCOUNT_EXISTS`).
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /sessions:
    post:
      operationId: logIn
      summary: Logs a customer in
      description: |
        Five wrong passwords lock the address for unknown clients. A client that sends the token of an earlier session of the account, even an
        ended one, has a separate budget of five attempts. Browsers do this automatically.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [contact, password]
              properties:
                contact: {type: string, format: email}
                password: {type: string, minLength: 8, maxLength: 200}
            example: {contact: ann@example.com, password: correct horse}
      responses:
        '201': {$ref: '#/components/responses/Session'}
        '400': {$ref: '#/components/responses/Invalid'}
        '401':
          description: The address or the password is wrong (`WRONG_CREDENTIALS`).
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '429':
          description: There were too many wrong passwords for this address (`TOO_MANY_ATTEMPTS`).
          headers:
            Retry-After: {$ref: '#/components/headers/RetryAfter'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
    delete:
      operationId: logOut
      summary: Ends the session
      security: [{}, {token: []}, {cookie: []}]
      responses:
        '204':
          description: The session has ended, or there was no session.
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /me:
    get:
      operationId: me
      summary: The logged-in customer
      security: [{token: []}, {cookie: []}]
      responses:
        '200':
          description: The session is valid.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
        '401': {$ref: '#/components/responses/NoSession'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /me/orders:
    get:
      operationId: myOrders
      summary: The orders of the logged-in customer
      description: Lists the orders that the customer placed while logged in, newest first, up to 20 per page.
      security: [{token: []}, {cookie: []}]
      parameters:
        - name: before
          in: query
          required: false
          description: The pagination cursor, from `next` in the previous response.
          schema: {type: string, minLength: 1, maxLength: 200}
      responses:
        '200':
          description: The session is valid.
          content:
            application/json:
              schema:
                type: object
                required: [orders]
                additionalProperties: false
                properties:
                  orders:
                    type: array
                    items: {$ref: '#/components/schemas/Purchase'}
                  next:
                    description: The cursor for the next page. Present only if there are more orders.
                    type: string
        '400': {$ref: '#/components/responses/Invalid'}
        '401': {$ref: '#/components/responses/NoSession'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
components:
  securitySchemes:
    token: {type: http, scheme: bearer}
    cookie: {type: apiKey, in: cookie, name: bookshop-session}
  headers:
    RetryAfter:
      description: The number of seconds after which a retry may succeed.
      schema: {type: integer, minimum: 1}
  parameters:
    OrderId:
      name: orderId
      in: path
      required: true
      description: The order ID. An ID in any other format matches no order.
      schema:
        type: string
        minLength: 1
      example: 3f8e2b1c-7d54-4a0e-9c1b-2f6d8e0a4b57
  responses:
    UnknownOrder:
      description: There is no such order or it belongs to another customer (`UNKNOWN_ORDER`), or the path is invalid (`NOT_FOUND`).
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Failure'}
    Session:
      description: The customer is logged in.
      headers:
        Set-Cookie:
          description: The token for browsers, unless the request came from another site's page.
          schema: {type: string}
      content:
        application/json:
          schema:
            type: object
            required: [token, expiresAt, account]
            additionalProperties: false
            properties:
              token:
                description: The session token. Keep it secret.
                type: string
              expiresAt: {type: string, format: date-time}
              account: {$ref: '#/components/schemas/Account'}
    NoSession:
      description: The session is missing or has ended (`NO_SESSION`).
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Failure'}
    Invalid:
      description: The request is invalid (`INVALID_REQUEST`). The message describes the problem.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Failure'}
    TooLarge:
      description: The body is longer than 1 MiB (`BODY_TOO_LARGE`).
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Failure'}
    Unavailable:
      description: |
        A required service is overloaded (`OVERLOADED`, with `Retry-After`) or unreachable
        (`SERVICE_UNAVAILABLE`). The message names the service. Retry the request.
      headers:
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Failure'}
    Late:
      description: |
        A service timed out (`DEADLINE_EXCEEDED`). The message names the service. Retry the request. With the same
        `Idempotency-Key`, it takes effect only once.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Failure'}
  schemas:
    Text:
      type: [string, 'null']
    Checkout:
      type: object
      properties:
        user:
          description: The customer. An order without a name or without an e-mail address as contact is rejected.
          type: [object, 'null']
          properties:
            name: {$ref: '#/components/schemas/Text'}
            contact: {$ref: '#/components/schemas/Text'}
            creditCard: {$ref: '#/components/schemas/CreditCard'}
        creditCard: {$ref: '#/components/schemas/CreditCard'}
        items:
          description: The basket. An order with no lines, or with more than 100, is rejected.
          type: [array, 'null']
          maxItems: 1000
          items:
            type: object
            properties:
              name:
                description: A book's title. An order for a book that the shop does not sell is rejected.
                type: [string, 'null']
              bookId:
                description: A book's ID, as an alternative to `name`.
                type: [string, 'null']
              quantity:
                description: The number of copies. An order with fewer than one is rejected.
                type: [integer, 'null']
                minimum: -2147483648
                maximum: 2147483647
        billingAddress:
          description: The billing address. If it is present and has an empty field, the order is rejected.
          type: [object, 'null']
          properties:
            street: {$ref: '#/components/schemas/Text'}
            city: {$ref: '#/components/schemas/Text'}
            state: {$ref: '#/components/schemas/Text'}
            zip: {$ref: '#/components/schemas/Text'}
            country: {$ref: '#/components/schemas/Text'}
        shippingMethod:
          description: The shipping method. Defaults to `Standard`.
          enum: [Standard, Express, Next-Day, null]
        giftWrapping:
          description: Whether the books are wrapped as a gift. Defaults to `false`.
          type: [boolean, 'null']
        termsAccepted:
          description: Whether the customer accepts the terms and conditions. The order is rejected otherwise.
          type: [boolean, 'null']
        termsAndConditionsAccepted:
          description: An alias of `termsAccepted`. If either is false, the terms count as not accepted.
          type: [boolean, 'null']
        userComment: {$ref: '#/components/schemas/Text'}
        discountCode: {$ref: '#/components/schemas/Text'}
        giftMessage: {$ref: '#/components/schemas/Text'}
        notificationPreferences:
          description: The customer's preferred notification channels, such as `email`.
          type: [array, 'null']
          maxItems: 1000
          items: {type: string}
        device:
          description: The device that the order is placed from.
          type: [object, 'null']
          properties:
            type: {$ref: '#/components/schemas/Text'}
            model: {$ref: '#/components/schemas/Text'}
            os: {$ref: '#/components/schemas/Text'}
        browser:
          description: The browser that the order is placed with.
          type: [object, 'null']
          properties:
            name: {$ref: '#/components/schemas/Text'}
            version: {$ref: '#/components/schemas/Text'}
        appVersion: {$ref: '#/components/schemas/Text'}
        screenResolution: {$ref: '#/components/schemas/Text'}
        referrer: {$ref: '#/components/schemas/Text'}
        deviceLanguage: {$ref: '#/components/schemas/Text'}
    CreditCard:
      description: |
        The customer's card, at the top level or inside `user`. The top level takes precedence. `number`: 12 to 19 digits with optional spaces or
        dashes; `expirationDate`: `MM/YY` or `MM/YYYY`, not in the past; `cvv`: 3 or 4 digits. An order with an invalid card is rejected.
      type: [object, 'null']
      properties:
        number: {$ref: '#/components/schemas/Text'}
        expirationDate: {$ref: '#/components/schemas/Text'}
        cvv: {$ref: '#/components/schemas/Text'}
    Decision:
      description: The decision. An approval has up to three suggestions. A rejection has a reason and no suggestions.
      type: object
      required: [orderId, status, suggestedBooks, clock]
      additionalProperties: false
      properties:
        orderId: {$ref: '#/components/schemas/OrderId'}
        status: {enum: [Order Approved, Order Rejected]}
        suggestedBooks:
          type: array
          maxItems: 3
          items: {$ref: '#/components/schemas/Book'}
        reason: {$ref: '#/components/schemas/Reason'}
        clock: {$ref: '#/components/schemas/Clock'}
      if:
        properties:
          status: {const: Order Rejected}
      then:
        required: [reason]
        properties:
          suggestedBooks: {maxItems: 0}
      else:
        properties:
          reason: false
    Reason:
      description: Why an order was rejected.
      type: object
      required: [code, message, service]
      additionalProperties: false
      properties:
        code:
          description: A stable, machine-readable code.
          type: string
          pattern: '^[A-Z][A-Z0-9_]*$'
        message:
          description: A sentence for the customer.
          type: string
          minLength: 1
        service:
          description: The service that rejected it.
          enum: [transaction-verification, fraud-detection, suggestions, orchestrator]
    OrderRecord:
      description: The record of an order. Contains no customer or card data.
      type: object
      required: [orderId, status, items, shippingMethod, decision, canCancel, history, events]
      additionalProperties: false
      properties:
        orderId: {$ref: '#/components/schemas/OrderId'}
        status: {$ref: '#/components/schemas/Status'}
        items: {$ref: '#/components/schemas/Items'}
        shippingMethod: {enum: [Standard, Express, Next-Day]}
        decision: {$ref: '#/components/schemas/Decision'}
        assessment:
          description: The fraud model's assessment, if the model ran.
          type: object
          required: [score, reasons]
          additionalProperties: false
          properties:
            score:
              description: The probability of fraud.
              type: number
              minimum: 0
              maximum: 1
            reasons:
              description: The factors that affected the score most, strongest first.
              type: array
              maxItems: 3
              items: {type: string}
        shipment:
          description: The order's parcel, if any. Omitted while the shipping service is unavailable.
          type: object
          required: [trackingNumber, legs]
          additionalProperties: false
          properties:
            trackingNumber: {type: string, minLength: 1}
            legs:
              description: The parcel's steps so far, oldest first.
              type: array
              minItems: 1
              items:
                type: object
                required: [state, at]
                additionalProperties: false
                properties:
                  state: {enum: [announced, picked-up, out-for-delivery, delivered]}
                  at: {type: string, format: date-time}
        canCancel:
          description: Whether cancelling the order may succeed.
          type: boolean
        history:
          description: The status changes, oldest first.
          type: array
          minItems: 1
          items:
            type: object
            required: [status, at, service, clock]
            additionalProperties: false
            properties:
              status: {$ref: '#/components/schemas/Status'}
              at: {type: string, format: date-time}
              service: {type: string}
              clock: {$ref: '#/components/schemas/Clock'}
              reason:
                description: The reason, if the status does not make it obvious.
                type: string
                maxLength: 1024
        events:
          description: The events that led to the decision, in the order in which the orchestrator received them.
          type: array
          items:
            type: object
            required: [event, service, clock]
            additionalProperties: false
            properties:
              event: {enum: [verify-items, verify-user, verify-card, check-user-fraud, check-card-fraud, suggest]}
              service: {enum: [transaction-verification, fraud-detection, suggestions]}
              clock: {$ref: '#/components/schemas/Clock'}
    Items:
      type: array
      items:
        type: object
        required: [name, quantity]
        additionalProperties: false
        properties:
          name: {type: string}
          quantity: {type: integer}
    Purchase:
      description: The summary of an order in a list.
      type: object
      required: [orderId, status, placedAt, items]
      additionalProperties: false
      properties:
        orderId: {$ref: '#/components/schemas/OrderId'}
        status: {$ref: '#/components/schemas/Status'}
        placedAt: {type: string, format: date-time}
        items: {$ref: '#/components/schemas/Items'}
        reason:
          description: Why it was rejected or failed.
          type: string
    Account:
      type: object
      required: [name, contact, createdAt]
      additionalProperties: false
      properties:
        name: {type: string}
        contact: {type: string}
        createdAt: {type: string, format: date-time}
    OrderId:
      description: An order's ID, a random UUID.
      type: string
      pattern: '^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$'
    Status:
      enum: [approved, rejected, queued, processing, completed, failed]
    Clock:
      description: A vector clock. Counts how many events of each service are known to have happened.
      type: object
      required: [orchestrator, transaction-verification, fraud-detection, suggestions]
      additionalProperties: false
      properties:
        orchestrator: {$ref: '#/components/schemas/Count'}
        transaction-verification: {$ref: '#/components/schemas/Count'}
        fraud-detection: {$ref: '#/components/schemas/Count'}
        suggestions: {$ref: '#/components/schemas/Count'}
    Count:
      type: integer
      minimum: 0
      maximum: 4294967295
    Book:
      type: object
      required: [bookId, title, author]
      additionalProperties: false
      properties:
        bookId: {$ref: '#/components/schemas/BookId'}
        title: {type: string, minLength: 1}
        author: {type: string, minLength: 1}
    BookId:
      type: string
      pattern: '^[a-z0-9-]{1,64}$'
    CatalogueBook:
      type: object
      required: [bookId, title, author, genre, price, stock]
      additionalProperties: false
      properties:
        bookId: {$ref: '#/components/schemas/BookId'}
        title: {type: string, minLength: 1}
        author: {type: string, minLength: 1}
        genre: {type: string, minLength: 1}
        price:
          description: The price of one copy, in euros.
          type: number
          exclusiveMinimum: 0
        stock:
          description: Copies that can be ordered now, if `stockIsLive`; otherwise the initial stock.
          type: integer
          minimum: 0
    Failure:
      type: object
      required: [error]
      additionalProperties: false
      properties:
        error:
          type: object
          required: [code, message]
          additionalProperties: false
          properties:
            code:
              description: A stable, machine-readable code.
              enum:
                - ACCOUNT_EXISTS
                - BODY_TOO_LARGE
                - DEADLINE_EXCEEDED
                - IDEMPOTENCY_KEY_EXPIRED
                - IDEMPOTENCY_KEY_REUSED
                - INVALID_REQUEST
                - METHOD_NOT_ALLOWED
                - NO_SESSION
                - NOT_FOUND
                - ORDER_NOT_OPEN
                - OVERLOADED
                - SERVICE_UNAVAILABLE
                - TOO_LATE_TO_CANCEL
                - TOO_MANY_ATTEMPTS
                - UNKNOWN_ORDER
                - WRONG_CREDENTIALS
            message:
              description: A human-readable message.
              type: string
              minLength: 1
