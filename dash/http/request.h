/*
 * request - a request as it was sent, taken apart where it stands.
 *
 * Not by libwebsockets 4.1: it loses the line behind one whose name begins like a name that it
 * knows (X-Auth, User), keeps all lines in one small room, hangs up on an Upgrade to HTTP/2, and
 * answers what it cannot read with a page of its own. Source: RFC 9110, 9112. Pure.
 */
#ifndef FLY_DASH_REQUEST_H
#define FLY_DASH_REQUEST_H

#include "dash/http/http.h"
#include "dash/http/target.h"

enum {
    REQUEST_HEAD_MAX = 64 * 1024,   /* browsers bring the cookies of all ports of a host */
    REQUEST_CURSOR_MAX = 16 * 1024, /* Last-Event-ID, and `since` or `before` beside the query */
    REQUEST_CHUNK_ROOM = 512,       /* to read the lines behind a body of the greatest size */
    REQUEST_BODY_ROOM = HTTP_BODY_MAX + REQUEST_CHUNK_ROOM,
};

/* The session's cookie has this name, or one that begins so. */
#define REQUEST_COOKIE_NAME "flylight"
/* The dashboard's page puts this and a secret of 32 hex digits before the paths of the API. That
 * prefix is then the path of its cookie, which browsers therefore send to no app on another port.
 */
#define REQUEST_PREFIX_START "/s/"
enum { REQUEST_PREFIX_SIZE = sizeof REQUEST_PREFIX_START + 32 };

/* The lines that anybody here reads. */
enum request_field {
    REQUEST_HOST,
    REQUEST_ORIGIN,
    REQUEST_COOKIE,        /* of several lines the one with the session's */
    REQUEST_AUTHORIZATION, /* "Bearer …", and for git "Basic …"; others are for a proxy */
    REQUEST_IF_NONE_MATCH,
    REQUEST_ACCEPT_ENCODING,
    REQUEST_IDEMPOTENCY_KEY, /* " " without a text: it was sent, and is refused */
    REQUEST_LAST_EVENT_ID,
    REQUEST_UPGRADE,
    REQUEST_SOCKET_KEY,
    REQUEST_SOCKET_VERSION,
    REQUEST_SOCKET_PROTOCOL,
    REQUEST_CONTENT_LENGTH,
    REQUEST_TRANSFER_ENCODING,
    REQUEST_EXPECT,
    REQUEST_CONTENT_TYPE,
    REQUEST_CONTENT_ENCODING,
    REQUEST_HUB_SIGNATURE,
    REQUEST_GITEA_SIGNATURE,
    REQUEST_GITLAB_TOKEN,
    REQUEST_GITHUB_EVENT,
    REQUEST_REAL_IP,
    REQUEST_FIELDS,
};

/* What comes next of a body in chunks, when all of the last chunk has come. */
enum request_chunk {
    CHUNK_NONE,
    CHUNK_SIZE,
    CHUNK_EXTENSION,
    CHUNK_END,
    CHUNK_TRAILER,
    CHUNK_DONE
};

struct request {
    enum http_method method;
    bool head;   /* HEAD: as GET, without the body */
    bool upload; /* an archive or a push: its handler reads the body (upload.h) */
    bool git;    /* the path is below HTTP_GIT_PATH */
    /* The connection must close after the response: the client wishes it, the body may stay unread,
     * or a proxy may have seen the request end elsewhere. */
    bool last;
    /* The client has asked to keep the connection. HTTP/1.1 implies that, but a client of a release
     * before 0.19.0 may read until the connection ends, or not expect an idle one to be closed. */
    bool keep_alive;
    const char *path;                 /* decoded, without empty parts, "." and ".." */
    char prefix[REQUEST_PREFIX_SIZE]; /* it is not part of `path`; "": none */
    struct target_query query;
    const char *fields[REQUEST_FIELDS]; /* "" when it did not come */
    size_t body_max;                    /* 0: HTTP_BODY_MAX */
    size_t body_size;                   /* at most that; with chunks, of what has come */
    enum request_chunk chunk;           /* NONE: the body came with its length */
    size_t chunk_left;
    size_t line_size;  /* of the line between chunks so far, whose bytes are not stored */
    bool after_return; /* a CR has come, which belongs to that line unless LF follows */
};

/* Why a request is refused before anybody looks at what it wants. */
struct request_fault {
    unsigned status;
    const char *code;
    const char *hint;
    char message[128];
};

/* The size of the head, its empty line included; 0: that has not come yet. */
size_t request_head_size(const char *bytes, size_t size);
/* Takes the head apart, which is changed and stays in use. False: `fault` says why. */
bool request_read(struct request *out, char *head, size_t size, struct request_fault *fault);
enum request_body { REQUEST_BODY_MORE, REQUEST_BODY_WHOLE, REQUEST_BODY_REFUSED };
/* More of the body came: now *size bytes stand there, in room for body_max and REQUEST_CHUNK_ROOM.
 * The words around chunks are taken out of them, which makes *size less. */
enum request_body request_take_body(struct request *request, char *body, size_t *size,
                                    struct request_fault *fault);
/* How long a body may be, by how the head begins: jobs and app settings may be HTTP_LARGE_MAX. */
size_t request_body_max(const char *head);
/* As request_read, for a body of that many bytes. */
bool request_read_large(struct request *out, char *head, size_t size, size_t body_max,
                        struct request_fault *fault);
const char *request_field_name(enum request_field field);
/* Whether the field is a list of words with commas between, and this is one of them. */
bool request_lists(const struct request *request, enum request_field field, const char *word);

#endif
