openapi: 3.1.0
info:
  title: Bookshop
  version: 0.1.0
  license:
    name: Apache-2.0 OR MIT
  description: |
    The online bookshop: a catalogue, checkouts, and the orders that came of them.

    Every answer may be read by pages from elsewhere (`Access-Control-Allow-Origin: *`). Every path answers `OPTIONS` with 204, and,
    where there is `GET`, `HEAD` as `GET` without a body. Another method is answered with 405 and `Allow`. What cannot be answered
    is told as `{"error": {"code", "message"}}`.

    Whoever logs in gets a token, which is given as `Authorization: Bearer`, or by browsers as a cookie. The cookie counts for the shop's
    own page only. A session is needed below `/me`, and for an order that was placed with one: to everybody but its
    owner such an order is unknown.
servers:
  - url: /
paths:
  /:
    get:
      operationId: page
      summary: The shop page
      responses:
        '200':
          description: A page for people. Its other files are below `/page/`.
          content:
            text/html: {}
  /openapi.yaml:
    get:
      operationId: description
      summary: This description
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
                    description: Whether `stock` is what can be ordered now. Otherwise that is not known, and `stock` is what the shop opened with.
                    type: boolean
        '503': {$ref: '#/components/responses/Unavailable'}
  /orders/{orderId}:
    get:
      operationId: order
      summary: What is known of an order
      description: An order that was answered for survives whatever happens to the hosts. Room for orders is bounded; when there is none left the oldest finished ones go.
      parameters:
        - {$ref: '#/components/parameters/OrderId'}
      responses:
        '200':
          description: The order is known.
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
        Decides an order. A rejection is an answer too: 200 with `Order Rejected` and the reason.

        The body is read as JSON whatever its `Content-Type` says, nested at most 32 levels. Fields that are not listed are ignored; a
        field that is `null` is as good as left out. Only types are checked before the order is decided: an order without books, say,
        is rejected, not refused. An order with a session is among those of its customer; a session that is over does not matter.
      parameters:
        - name: Idempotency-Key
          in: header
          required: false
          description: |
            A text that the client chooses for this order. The same request with the same key gets the same answer within 24
            hours, and no second order.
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
                summary: An order whose card number has a digit wrong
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
            place as a JSON path, such as `$.items[0].quantity`.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '409':
          description: |
            The key was sent so long ago that its answer is no longer kept; nothing was done again (`IDEMPOTENCY_KEY_EXPIRED`).
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '422':
          description: The key was sent with another body within the last 24 hours (`IDEMPOTENCY_KEY_REUSED`).
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /orders/{orderId}/events:
    get:
      operationId: events
      summary: An order, live
      description: |
        Server-sent events: the order as `GET /orders/{orderId}` tells it, at once and after every change, then the event `end` when nothing
        more will happen: it is rejected, failed or delivered. A line comes at least every ten seconds. A stream ends after five minutes;
        browsers come back by themselves.
      parameters:
        - {$ref: '#/components/parameters/OrderId'}
        - name: Last-Event-ID
          in: header
          required: false
          description: What a browser sends that comes back.
          schema: {type: string, maxLength: 100, pattern: '^[!-~]*$'}
      responses:
        '200':
          description: The order is known.
          content:
            text/event-stream: {}
        '204':
          description: The last event was `end`. A browser stays away after this.
        '404': {$ref: '#/components/responses/UnknownOrder'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /orders/{orderId}/cancel:
    post:
      operationId: cancel
      summary: Cancels an order
      description: The order then fails, and nothing of it is paid. `canCancel` of the order says whether it is worth trying.
      parameters:
        - {$ref: '#/components/parameters/OrderId'}
      responses:
        '200':
          description: It is cancelled.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OrderRecord'}
        '404': {$ref: '#/components/responses/UnknownOrder'}
        '409':
          description: |
            It is decided that the order is carried out (`TOO_LATE_TO_CANCEL`), or it does not wait for that: it is done with, or the queue does
            not have it yet (`ORDER_NOT_OPEN`).
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /users:
    post:
      operationId: register
      summary: Makes an account and logs it in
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
                  description: Not a common password, and not the name or the address. Any Unicode normal form of it logs in.
                  type: string
                  minLength: 8
                  maxLength: 200
            example: {name: Ann Example, contact: ann@example.com, password: correct horse}
      responses:
        '201': {$ref: '#/components/responses/Session'}
        '400': {$ref: '#/components/responses/Invalid'}
        '409':
          description: There is an account with this address (`ACCOUNT_EXISTS`).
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
        ended one, has five tries of its own. Browsers do that by themselves.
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
          description: There is no session any more, if there was one.
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /me:
    get:
      operationId: me
      summary: Whose session it is
      security: [{token: []}, {cookie: []}]
      responses:
        '200':
          description: Somebody is logged in.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
        '401': {$ref: '#/components/responses/NoSession'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/Late'}
  /me/orders:
    get:
      operationId: myOrders
      summary: The orders of whose session it is
      description: The newest first, up to 20 at once. Orders that are placed while somebody is logged in are here.
      security: [{token: []}, {cookie: []}]
      parameters:
        - name: before
          in: query
          required: false
          description: Where to go on, `next` of the answer before.
          schema: {type: string, minLength: 1, maxLength: 200}
      responses:
        '200':
          description: Somebody is logged in.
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
                    description: It is there if there are more.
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
      description: After how many seconds trying again may succeed.
      schema: {type: integer, minimum: 1}
  parameters:
    OrderId:
      name: orderId
      in: path
      required: true
      description: The order's identity. No order has one of another form.
      schema:
        type: string
        minLength: 1
      example: 3f8e2b1c-7d54-4a0e-9c1b-2f6d8e0a4b57
  responses:
    UnknownOrder:
      description: There is no such order or it belongs to another customer (`UNKNOWN_ORDER`), or the path is none (`NOT_FOUND`).
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Failure'}
    Session:
      description: The customer is logged in.
      headers:
        Set-Cookie:
          description: The token for browsers, unless another page than the shop's asked.
          schema: {type: string}
      content:
        application/json:
          schema:
            type: object
            required: [token, expiresAt, account]
            additionalProperties: false
            properties:
              token:
                description: Proves who it is. Keep it secret.
                type: string
              expiresAt: {type: string, format: date-time}
              account: {$ref: '#/components/schemas/Account'}
    NoSession:
      description: Nobody is logged in, or no longer (`NO_SESSION`).
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Failure'}
    Invalid:
      description: Something in the request is not as it has to be (`INVALID_REQUEST`). The message says what.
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
        A service that is needed has too much to do (`OVERLOADED`, with `Retry-After`) or cannot be reached
        (`SERVICE_UNAVAILABLE`). The message names it. Try again.
      headers:
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Failure'}
    Late:
      description: |
        A service did not answer in time (`DEADLINE_EXCEEDED`). The message names it. Try again; with the same `Idempotency-Key` it
        counts once.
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
          description: Who buys. An order without a name or without an e-mail address as contact is rejected.
          type: [object, 'null']
          properties:
            name: {$ref: '#/components/schemas/Text'}
            contact: {$ref: '#/components/schemas/Text'}
            creditCard: {$ref: '#/components/schemas/CreditCard'}
        creditCard: {$ref: '#/components/schemas/CreditCard'}
        items:
          description: The basket. An order with no line, or with more than 100, is rejected.
          type: [array, 'null']
          maxItems: 1000
          items:
            type: object
            properties:
              name:
                description: A book's title. A book that the shop does not sell is rejected.
                type: [string, 'null']
              bookId:
                description: A book's identity, in place of `name`.
                type: [string, 'null']
              quantity:
                description: How many copies. An order of less than one is rejected.
                type: [integer, 'null']
                minimum: -2147483648
                maximum: 2147483647
        billingAddress:
          description: Where the bill goes. If it is there, an order with an empty field in it is rejected.
          type: [object, 'null']
          properties:
            street: {$ref: '#/components/schemas/Text'}
            city: {$ref: '#/components/schemas/Text'}
            state: {$ref: '#/components/schemas/Text'}
            zip: {$ref: '#/components/schemas/Text'}
            country: {$ref: '#/components/schemas/Text'}
        shippingMethod:
          description: How fast the books travel; `Standard` if it is left out.
          enum: [Standard, Express, Next-Day, null]
        giftWrapping:
          description: Whether the books are wrapped as a gift; `false` if it is left out.
          type: [boolean, 'null']
        termsAccepted:
          description: Whether the customer accepts the terms and conditions. An order without is rejected.
          type: [boolean, 'null']
        termsAndConditionsAccepted:
          description: Another name of `termsAccepted`. What is denied under one name is not accepted under the other.
          type: [boolean, 'null']
        userComment: {$ref: '#/components/schemas/Text'}
        discountCode: {$ref: '#/components/schemas/Text'}
        giftMessage: {$ref: '#/components/schemas/Text'}
        notificationPreferences:
          description: How the customer wants to hear about the order, such as `email`.
          type: [array, 'null']
          maxItems: 1000
          items: {type: string}
        device:
          description: The machine that the order is placed from.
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
        How the customer pays: beside the user or within it; beside counts if it is in both. `number`: 12 to 19 digits with spaces or
        dashes; `expirationDate`: `MM/YY` or `MM/YYYY`, not past; `cvv`: 3 or 4 digits. An order with another card is rejected.
      type: [object, 'null']
      properties:
        number: {$ref: '#/components/schemas/Text'}
        expirationDate: {$ref: '#/components/schemas/Text'}
        cvv: {$ref: '#/components/schemas/Text'}
    Decision:
      description: What was decided. An approval has up to three suggestions; a rejection has none, but a reason.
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
          description: A stable name for programs.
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
      description: What is known of an order. Nothing of the customer and the card is kept.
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
          description: What the fraud model thought, if it was asked.
          type: object
          required: [score, reasons]
          additionalProperties: false
          properties:
            score:
              description: How likely the order is fraud.
              type: number
              minimum: 0
              maximum: 1
            reasons:
              description: What moved the score most, the strongest first.
              type: array
              maxItems: 3
              items: {type: string}
        shipment:
          description: Its parcel, if there is one. It is missing while the service for shipping does not answer.
          type: object
          required: [trackingNumber, legs]
          additionalProperties: false
          properties:
            trackingNumber: {type: string, minLength: 1}
            legs:
              description: The parcel's steps so far, the oldest first.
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
          description: Whether it is worth trying to cancel it.
          type: boolean
        history:
          description: The changes of its status, the oldest first.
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
                description: Why, where that is not plain from the status.
                type: string
                maxLength: 1024
        events:
          description: What the services did to decide it, in the order in which the orchestrator heard of it.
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
      description: What a list needs of an order.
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
      description: An order's identity, a random UUID.
      type: string
      pattern: '^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$'
    Status:
      enum: [approved, rejected, queued, processing, completed, failed]
    Clock:
      description: A vector clock, how many events of each service are known to have happened.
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
          description: What one copy costs, in euros.
          type: number
          exclusiveMinimum: 0
        stock:
          description: Copies that can be ordered now, if `stockIsLive`; otherwise those that the shop opened with.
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
              description: A stable name for programs.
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
              description: A sentence for people.
              type: string
              minLength: 1
