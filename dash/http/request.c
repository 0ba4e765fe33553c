#include "dash/http/request.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/check.h"

static const struct {
    const char *name;
    size_t max;
    bool list; /* may come in several lines; the first one counts */
} fields[REQUEST_FIELDS] = {
    [REQUEST_HOST] = {"host", 256},
    [REQUEST_ORIGIN] = {"origin", 512},
    [REQUEST_COOKIE] = {"cookie", REQUEST_HEAD_MAX},
    [REQUEST_AUTHORIZATION] = {"authorization", 4096},
    [REQUEST_IF_NONE_MATCH] = {"if-none-match", 512, true},
    [REQUEST_ACCEPT_ENCODING] = {"accept-encoding", 256, true},
    [REQUEST_IDEMPOTENCY_KEY] = {"idempotency-key", HTTP_QUERY_MAX},
    [REQUEST_LAST_EVENT_ID] = {"last-event-id", REQUEST_CURSOR_MAX},
    [REQUEST_UPGRADE] = {"upgrade", 256, true},
    [REQUEST_SOCKET_KEY] = {"sec-websocket-key", 64},
    [REQUEST_SOCKET_VERSION] = {"sec-websocket-version", 16},
    [REQUEST_SOCKET_PROTOCOL] = {"sec-websocket-protocol", 256, true},
    [REQUEST_CONTENT_LENGTH] = {"content-length", 64},
    [REQUEST_TRANSFER_ENCODING] = {"transfer-encoding", 256},
    [REQUEST_EXPECT] = {"expect", 256, true},
    [REQUEST_CONTENT_TYPE] = {"content-type", REQUEST_HEAD_MAX, true},
    [REQUEST_CONTENT_ENCODING] = {"content-encoding", 256, true},
    [REQUEST_HUB_SIGNATURE] = {"x-hub-signature-256", 256},
    [REQUEST_GITEA_SIGNATURE] = {"x-gitea-signature", 256},
    [REQUEST_GITLAB_TOKEN] = {"x-gitlab-token", 256},
    [REQUEST_GITHUB_EVENT] = {"x-github-event", 256},
    [REQUEST_REAL_IP] = {"x-real-ip", REQUEST_HEAD_MAX, true},
};

__attribute__((format(printf, 5, 6))) static bool refuse(struct request_fault *fault,
                                                         unsigned status, const char *code,
                                                         const char *hint, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(fault->message, sizeof fault->message, format, args);
    va_end(args);
    fault->status = status;
    fault->code = code;
    fault->hint = hint;
    return false;
}

static bool refuse_text(struct request_fault *fault, const char *message)
{
    return refuse(fault, 400, "INVALID_ARGUMENT", "", "%s", message);
}

static bool refuse_long(struct request_fault *fault, unsigned status, const char *what, size_t max)
{
    return refuse(fault, status, "RESOURCE_EXHAUSTED", "", "%s is longer than %zu bytes", what,
                  max);
}

static bool lists(const char *at, const char *word)
{
    while (*at != '\0') {
        at += strspn(at, ", \t");
        size_t size = strcspn(at, ", \t");
        if (size == strlen(word) && strncasecmp(at, word, size) == 0) {
            return true;
        }
        at += size;
    }
    return false;
}

/* --- the first line --- */

static bool take_method(struct request *out, const char *method, struct request_fault *fault)
{
    static const struct {
        const char *name;
        enum http_method method;
    } known[] = {
        {"GET", HTTP_GET},       {"HEAD", HTTP_GET},        {"POST", HTTP_POST},
        {"DELETE", HTTP_DELETE}, {"OPTIONS", HTTP_OPTIONS}, {"PUT", HTTP_PUT},
        {"PATCH", HTTP_OTHER},   {"TRACE", HTTP_OTHER},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(known); i++) {
        if (strcmp(method, known[i].name) == 0) {
            out->method = known[i].method;
            out->head = i == 1;
            return true;
        }
    }
    return refuse(fault, 501, "UNIMPLEMENTED", "GET, HEAD, POST, PUT or DELETE",
                  "unknown HTTP method");
}

static int hex(char c)
{
    static const char digits[] = "0123456789abcdef0123456789ABCDEF";
    const char *at = c == '\0' ? NULL : strchr(digits, c);

    return at == NULL ? -1 : (int)(at - digits) % 16;
}

/* %XX and, in a query, + : once, in place. False: a % without two digits. */
static bool decode(char *text, bool query, size_t *size)
{
    bool valued = false;
    char *to = text;

    for (const char *at = text; *at != '\0'; at++) {
        char c = *at;
        if (c == '%') {
            int high = hex(at[1]);
            int low = high < 0 ? -1 : hex(at[2]);
            if (high < 0 || low < 0) {
                return false;
            }
            c = (char)(high * 16 + low);
            at += 2;
            c = c == '=' && query && !valued ? '_' : c; /* of the name: no parameter has one */
        } else if (query && c == '+') {
            c = ' ';
        }
        valued = valued || c == '=';
        *to++ = c;
    }
    *to = '\0';
    *size = (size_t)(to - text);
    return true;
}

/* RFC 3986, 5.2.4; empty parts go too. */
static void straighten(char *path)
{
    char *to = path;
    const char *at = path;

    while (*at != '\0') {
        at += strspn(at, "/");
        size_t size = strcspn(at, "/");
        bool back = size == 2 && memcmp(at, "..", 2) == 0;
        if (back) {
            while (to > path && *--to != '/') {
            }
        }
        if (size == 0 || back || (size == 1 && *at == '.')) {
            at += size;
            if (*at == '\0') {
                *to++ = '/'; /* it ends with one */
            }
            continue;
        }
        *to++ = '/';
        memmove(to, at, size);
        to += size;
        at += size;
    }
    *to = '\0';
}

/* 0: the target has no prefix. */
static size_t prefix_size(const char *target)
{
    const size_t start = strlen(REQUEST_PREFIX_START);
    const size_t size = REQUEST_PREFIX_SIZE - 1;

    return strncmp(target, REQUEST_PREFIX_START, start) == 0 &&
                   start + strspn(target + start, "0123456789abcdef") == size && target[size] == '/'
               ? size
               : 0;
}

static bool take_path(struct request *out, char *path, struct request_fault *fault)
{
    size_t size = prefix_size(path);

    (void)snprintf(out->prefix, sizeof out->prefix, "%.*s", (int)size, path);
    path += size;
    if (path[0] != '/') {
        return refuse_text(fault, "the path does not begin with /");
    }
    if (strpbrk(path, "&;") != NULL) {
        return refuse_text(fault, "the path contains & or ;");
    }
    if (!decode(path, false, &size)) {
        return refuse_text(fault, "a % in the path is not followed by two hex digits");
    }
    if (size > HTTP_PATH_MAX) {
        return refuse_long(fault, 414, "the path", HTTP_PATH_MAX);
    }
    const char *wrong = target_fault(path, size);
    if (wrong != NULL) {
        return refuse_text(fault, wrong);
    }
    straighten(path);
    out->path = path;
    return true;
}

static bool is_cursor(const char *piece)
{
    return strncmp(piece, "since=", strlen("since=")) == 0 ||
           strncmp(piece, "before=", strlen("before=")) == 0;
}

static bool take_query(struct request *out, char *query, struct request_fault *fault)
{
    size_t size = 0;
    size_t all = 0;

    while (query != NULL) {
        char *piece = strsep(&query, "&;");
        if (!decode(piece, true, &size)) {
            return refuse_text(fault, "a % in the query is not followed by two hex digits");
        }
        const bool has_cursor = is_cursor(piece);
        if (has_cursor && strlen(strchr(piece, '=') + 1) > REQUEST_CURSOR_MAX) {
            return refuse_long(fault, 414, "the cursor", REQUEST_CURSOR_MAX);
        }
        all += has_cursor ? 0 : size + 1;
        if (all > HTTP_QUERY_MAX + 1) {
            return refuse_long(fault, 414, "the query", HTTP_QUERY_MAX);
        }
        const char *wrong = target_take(&out->query, piece, size);
        if (wrong != NULL) {
            return refuse_text(fault, wrong);
        }
    }
    return true;
}

static bool take_first(struct request *out, char *line, struct request_fault *fault)
{
    static char root[] = "/";
    bool absolute = false;
    char *target = strchr(line, ' ');
    char *version = target == NULL ? NULL : strchr(target + 1, ' ');

    if (version == NULL || strncmp(version, " HTTP/1.", 8) != 0 || strlen(version) != 9) {
        return refuse_text(fault,
                           "the path or query contains a space, or is not followed by HTTP/1.1");
    }
    out->last = out->last || version[8] != '1';
    *target++ = '\0';
    *version = '\0';
    if (strncasecmp(target, "http://", 7) == 0 || strncasecmp(target, "https://", 8) == 0) {
        target = strchr(target, ':') + 3; /* as to a proxy */
        target += strcspn(target, "/?");
        absolute = true;
    }
    char *query = strchr(target, '?');
    if (query != NULL) {
        *query++ = '\0';
    }
    target = absolute && *target == '\0' ? root : target;
    return take_method(out, line, fault) && take_path(out, target, fault) &&
           take_query(out, query, fault);
}

/* --- the others --- */

static bool take_value(struct request *out, enum request_field field, const char *value,
                       struct request_fault *fault)
{
    const char *name = fields[field].name;
    bool again = out->fields[field][0] != '\0';

    if (field == REQUEST_AUTHORIZATION && strncasecmp(value, "Bearer ", 7) != 0 &&
        !(out->git && strncasecmp(value, "Basic ", 6) == 0)) {
        return true;
    }
    if ((field == REQUEST_CONTENT_LENGTH || field == REQUEST_TRANSFER_ENCODING) &&
        (again || value[0] == '\0')) {
        out->last = true;
    }
    if (strlen(value) > fields[field].max) {
        return refuse_long(fault, 431, name, fields[field].max);
    }
    if (again && (fields[field].list ||
                  (field == REQUEST_COOKIE && strstr(value, REQUEST_COOKIE_NAME) == NULL))) {
        return true;
    }
    if (again && field != REQUEST_COOKIE && strcmp(value, out->fields[field]) != 0) {
        return refuse(fault, 400, "INVALID_ARGUMENT", "remove the duplicate", "duplicate %s header",
                      name);
    }
    out->fields[field] = field == REQUEST_IDEMPOTENCY_KEY && value[0] == '\0' ? " " : value;
    return true;
}

static bool take_line(struct request *out, char *line, struct request_fault *fault)
{
    size_t name = strcspn(line, ": \t");

    if (name == 0 || line[name] != ':') {
        return refuse_text(fault, "a header line does not begin with a name and a colon");
    }
    char *value = line + name + 1;
    value += strspn(value, " \t");
    size_t size = strlen(value);
    while (size > 0 && (value[size - 1] == ' ' || value[size - 1] == '\t')) {
        value[--size] = '\0';
    }
    if (strncasecmp(line, "connection:", name + 1) == 0) {
        out->last = out->last || lists(value, "close");
        out->keep_alive = out->keep_alive || lists(value, "keep-alive");
    }
    for (size_t i = 0; i < REQUEST_FIELDS; i++) {
        if (strlen(fields[i].name) == name && strncasecmp(line, fields[i].name, name) == 0) {
            return take_value(out, (enum request_field)i, value, fault);
        }
    }
    return true;
}

/* RFC 9112, 6: without a length, and not in chunks, there is no body. With both, somebody before us
 * may have taken the other one. */
static bool take_length(struct request *out, struct request_fault *fault)
{
    const char *length = out->fields[REQUEST_CONTENT_LENGTH];
    const char *coding = out->fields[REQUEST_TRANSFER_ENCODING];

    if (coding[0] != '\0' && (length[0] != '\0' || strcasecmp(coding, "chunked") != 0)) {
        return refuse(fault, 411, "INVALID_ARGUMENT",
                      "send the body with Content-Length and without Transfer-Encoding",
                      "the body must use either Content-Length or Transfer-Encoding: chunked, with "
                      "no other coding");
    }
    if (coding[0] != '\0' && out->upload && !out->git) {
        return refuse(fault, 411, "INVALID_ARGUMENT", "upload a file instead of a pipe",
                      "an archive requires a Content-Length header");
    }
    out->chunk = coding[0] != '\0' ? CHUNK_SIZE : CHUNK_NONE;
    for (; *length != '\0'; length++) {
        if (*length < '0' || *length > '9') {
            return refuse_text(fault, "Content-Length is not a number");
        }
        out->body_size = out->body_size * 10 + (size_t)(*length - '0');
        if (out->body_size > out->body_max) {
            return refuse_long(fault, 413, "the body", out->body_max);
        }
    }
    return true;
}

/* The next line with a NUL for its end; NULL: it holds another one. */
static char *next_line(char **at, const char *end)
{
    char *line = *at;
    char *feed = memchr(line, '\n', (size_t)(end - line)); /* the last line has one too */

    FLY_CHECK(feed != NULL);
    *at = feed + 1;
    feed -= feed > line && feed[-1] == '\r' ? 1 : 0;
    *feed = '\0';
    return strlen(line) == (size_t)(feed - line) ? line : NULL;
}

/* Parsers disagree on whether a CR or an LF alone ends a line (RFC 9112, 11.2). */
static bool has_bare_line_end(const char *head, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if ((i > 0 && head[i - 1] == '\r') != (head[i] == '\n')) {
            return true;
        }
    }
    return false;
}

size_t request_head_size(const char *bytes, size_t size)
{
    const char *end = bytes + size;
    const char *at = bytes;

    while ((at = memchr(at, '\n', (size_t)(end - at))) != NULL) {
        at++;
        if (end - at >= 1 && at[0] == '\n') {
            return (size_t)(at - bytes) + 1;
        }
        if (end - at >= 2 && at[0] == '\r' && at[1] == '\n') {
            return (size_t)(at - bytes) + 2;
        }
    }
    return 0;
}

static bool begins(const char *head, const char *method, const char *path)
{
    const size_t size = strlen(method);

    return strncmp(head, method, size) == 0 &&
           strncmp(head + size + prefix_size(head + size), path, strlen(path)) == 0;
}

size_t request_body_max(const char *head)
{
    if (begins(head, "POST ", HTTP_HOOKS_PATH)) {
        return HTTP_HOOK_MAX;
    }
    return begins(head, "POST ", "/v1/work/") || begins(head, "PUT ", "/v1/work/") ||
                   begins(head, "POST ", "/v1/apps")
               ? HTTP_LARGE_MAX
               : HTTP_BODY_MAX;
}

static bool is_upload(const struct request *r)
{
    if (r->git) {
        return r->method == HTTP_POST && strcmp(strrchr(r->path, '/'), "/git-receive-pack") == 0;
    }
    if (strcmp(r->path, "/v1/machines/file") == 0) {
        return r->method == HTTP_PUT;
    }
    return r->method == HTTP_PUT && strcmp(strrchr(r->path, '/'), "/archive") == 0 &&
           (strncmp(r->path, "/v1/apps/", 9) == 0 || strncmp(r->path, "/v1/changes/", 12) == 0);
}

bool request_read(struct request *out, char *head, size_t size, struct request_fault *fault)
{
    return request_read_large(out, head, size, HTTP_BODY_MAX, fault);
}

bool request_read_large(struct request *out, char *head, size_t size, size_t body_max,
                        struct request_fault *fault)
{
    const char *end = head + size;
    const bool ambiguous = has_bare_line_end(head, size);

    head += size > 2 && memcmp(head, "\r\n", 2) == 0 ? 2 : 0; /* left over: RFC 9112, 2.2 */
    char *line = next_line(&head, end);
    *out = (struct request){.method = HTTP_OTHER, .last = ambiguous, .body_max = body_max};
    for (size_t i = 0; i < REQUEST_FIELDS; i++) {
        out->fields[i] = "";
    }
    if (line == NULL) {
        return refuse_text(fault, "the path or query contains a control character");
    }
    if (!take_first(out, line, fault)) {
        return false;
    }
    out->git = strncmp(out->path, HTTP_GIT_PATH, strlen(HTTP_GIT_PATH)) == 0;
    out->upload = is_upload(out);
    out->last = out->last || out->upload;
    out->body_max = out->upload ? HTTP_UPLOAD_MAX : body_max;
    while (head < end && (line = next_line(&head, end)) != NULL && line[0] != '\0') {
        if (!take_line(out, line, fault)) {
            return false;
        }
    }
    return line == NULL ? refuse_text(fault, "a header contains a control character")
                        : take_length(out, fault);
}

/* --- a body in chunks: RFC 9112, 7.1 --- */

static bool take_size_byte(struct request *r, char c, struct request_fault *fault)
{
    const size_t max = r->body_max > 0 ? r->body_max : HTTP_BODY_MAX;

    if (hex(c) >= 0) {
        r->chunk_left = r->chunk_left * 16 + (size_t)hex(c);
        return r->body_size + r->chunk_left <= max || refuse_long(fault, 413, "the body", max);
    }
    r->chunk = CHUNK_EXTENSION;
    return (r->line_size > 0 && strchr("; \t\n", c) != NULL) ||
           refuse_text(fault, "a chunk of the body does not begin with its size");
}

static bool take_line_byte(struct request *r, char c, struct request_fault *fault)
{
    if (c == '\0') {
        return refuse_text(fault, "unexpected control character between chunks of the body");
    }
    if (r->chunk == CHUNK_END) {
        return refuse_text(fault, "a chunk of the body is longer than its declared size");
    }
    if (r->chunk == CHUNK_SIZE && !take_size_byte(r, c, fault)) {
        return false;
    }
    return ++r->line_size <= REQUEST_HEAD_MAX ||
           refuse_long(fault, 400, "a line between chunks", REQUEST_HEAD_MAX);
}

static bool end_chunk_line(struct request *r, struct request_fault *fault)
{
    if (r->chunk == CHUNK_SIZE && !take_size_byte(r, '\n', fault)) {
        return false;
    }
    if (r->chunk == CHUNK_EXTENSION) {
        r->chunk = r->chunk_left > 0 ? CHUNK_END : CHUNK_TRAILER;
    } else if (r->line_size == 0) {
        r->chunk = r->chunk == CHUNK_END ? CHUNK_SIZE : CHUNK_DONE;
    }
    r->line_size = 0;
    return true;
}

/* One byte at a time, so that the result cannot depend on where a packet ends. */
static bool take_framing(struct request *r, char c, struct request_fault *fault)
{
    const bool after_return = r->after_return;

    r->after_return = c == '\r';
    r->last = r->last || after_return != (c == '\n');
    if (c == '\n') {
        return end_chunk_line(r, fault);
    }
    return (!after_return || take_line_byte(r, '\r', fault)) &&
           (c == '\r' || take_line_byte(r, c, fault));
}

/* What has come of the chunk at hand, to the others. */
static char *take_chunk_data(struct request *r, char *body, char *at, const char *end)
{
    size_t size = (size_t)(end - at) < r->chunk_left ? (size_t)(end - at) : r->chunk_left;

    memmove(body + r->body_size, at, size);
    r->body_size += size;
    r->chunk_left -= size;
    return at + size;
}

enum request_body request_take_body(struct request *r, char *body, size_t *size,
                                    struct request_fault *fault)
{
    char *end = body + *size;
    char *at = body + r->body_size;

    if (r->chunk == CHUNK_NONE) {
        return *size < r->body_size ? REQUEST_BODY_MORE : REQUEST_BODY_WHOLE;
    }
    while (at < end && r->chunk != CHUNK_DONE) {
        if (r->chunk == CHUNK_END && r->chunk_left > 0) {
            at = take_chunk_data(r, body, at, end);
        } else if (!take_framing(r, *at++, fault)) {
            return REQUEST_BODY_REFUSED;
        }
    }
    size_t left = (size_t)(end - at);
    memmove(body + r->body_size, at, left);
    *size = r->body_size + left;
    memset(body + *size, 0, (size_t)(end - body) - *size); /* a token may have stood there */
    return r->chunk == CHUNK_DONE ? REQUEST_BODY_WHOLE : REQUEST_BODY_MORE;
}

const char *request_field_name(enum request_field field)
{
    return fields[field].name;
}

bool request_lists(const struct request *request, enum request_field field, const char *word)
{
    return lists(request->fields[field], word);
}
