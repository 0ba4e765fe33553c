/*
 * flysite - the web server of VMs that have a folder and no program: what is in the current folder,
 * to GET and HEAD, at 127.0.0.1:$PORT.
 *
 * A folder is its index.html, and never a list. What begins with a dot is not there (and so no way
 * out by "..", either), but for .well-known. A path without a file is answered with
 * PATH.html, with 200.html (a single-page app), or with 404.html.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <microhttpd.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/guest/site_cache.h"
#include "node/platform/runtime/guest/site_tags.h"

enum {
    CONNECTIONS_MAX = 500,
    HEAD_BYTES = 32768, /* of a request, as in the proxy */
    /* libmicrohttpd also stores a copy of the cookies, and a record for each header and cookie. */
    CONNECTION_BYTES = 3 * HEAD_BYTES,
    SMALL_FILE_BYTES = 16384, /* such a file is sent together with the response's head */
    SILENCE_S = 30,           /* then a connection is closed */
    PATH_SIZE = 4096,
    EXIT_USAGE = 64,
};

static const char *const types[][2] = {
    {"html", "text/html; charset=utf-8"},
    {"htm", "text/html; charset=utf-8"},
    {"css", "text/css; charset=utf-8"},
    {"js", "text/javascript; charset=utf-8"},
    {"mjs", "text/javascript; charset=utf-8"},
    {"txt", "text/plain; charset=utf-8"},
    {"md", "text/markdown; charset=utf-8"},
    {"csv", "text/csv; charset=utf-8"},
    {"xml", "application/xml"},
    {"json", "application/json"},
    {"map", "application/json"},
    {"webmanifest", "application/manifest+json"},
    {"wasm", "application/wasm"},
    {"pdf", "application/pdf"},
    {"svg", "image/svg+xml"},
    {"png", "image/png"},
    {"jpg", "image/jpeg"},
    {"jpeg", "image/jpeg"},
    {"gif", "image/gif"},
    {"webp", "image/webp"},
    {"avif", "image/avif"},
    {"ico", "image/x-icon"},
    {"woff", "font/woff"},
    {"woff2", "font/woff2"},
    {"ttf", "font/ttf"},
    {"otf", "font/otf"},
    {"mp3", "audio/mpeg"},
    {"ogg", "audio/ogg"},
    {"mp4", "video/mp4"},
    {"webm", "video/webm"},
    {"vtt", "text/vtt; charset=utf-8"},
    {"ics", "text/calendar; charset=utf-8"},
    {"vcf", "text/vcard; charset=utf-8"},
    {"tsv", "text/tab-separated-values; charset=utf-8"},
    {"cjs", "text/javascript; charset=utf-8"},
    {"atom", "application/atom+xml"},
    {"rss", "application/rss+xml"},
    {"xhtml", "application/xhtml+xml"},
    {"xsl", "application/xml"},
    {"jsonld", "application/ld+json"},
    {"geojson", "application/geo+json"},
    {"yaml", "application/yaml"},
    {"yml", "application/yaml"},
    {"apng", "image/apng"},
    {"bmp", "image/bmp"},
    {"heic", "image/heic"},
    {"jxl", "image/jxl"},
    {"tif", "image/tiff"},
    {"tiff", "image/tiff"},
    {"eot", "application/vnd.ms-fontobject"},
    {"aac", "audio/aac"},
    {"flac", "audio/flac"},
    {"m4a", "audio/mp4"},
    {"oga", "audio/ogg"},
    {"opus", "audio/ogg"},
    {"wav", "audio/wav"},
    {"m3u8", "application/vnd.apple.mpegurl"},
    {"mpd", "application/dash+xml"},
    {"m4s", "video/iso.segment"},
    {"m4v", "video/mp4"},
    {"mov", "video/quicktime"},
    {"ogv", "video/ogg"},
    {"ts", "video/mp2t"},
    {"glb", "model/gltf-binary"},
    {"gltf", "model/gltf+json"},
    {"epub", "application/epub+zip"},
    {"gz", "application/gzip"},
    {"tar", "application/x-tar"},
    {"zip", "application/zip"},
};

static const char *type_of(const char *path)
{
    const char *dot = strrchr(path, '.');

    for (size_t i = 0; dot != NULL && i < sizeof types / sizeof types[0]; i++) {
        if (strcasecmp(dot + 1, types[i][0]) == 0) {
            return types[i][1];
        }
    }
    return "application/octet-stream";
}

/* `response` may be NULL. */
static struct MHD_Response *with_headers(struct MHD_Response *response,
                                         const char *const headers[][2])
{
    if (response == NULL) {
        return NULL;
    }
    for (size_t i = 0; headers[i][0] != NULL; i++) {
        (void)MHD_add_response_header(response, headers[i][0], headers[i][1]);
    }
    (void)MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    /* A browser must ask before it reuses any response, because a deploy can change every path. */
    (void)MHD_add_response_header(response, "Cache-Control", "no-cache");
    return response;
}

static enum MHD_Result answer(struct MHD_Connection *to, unsigned status,
                              struct MHD_Response *response)
{
    if (response == NULL) {
        return MHD_NO;
    }
    enum MHD_Result queued = MHD_queue_response(to, status, response);
    MHD_destroy_response(response);
    return queued;
}

/* `name` and `value`: one more header. */
static enum MHD_Result answer_text(struct MHD_Connection *to, unsigned status, const char *text,
                                   const char *name, const char *value)
{
    const char *const headers[][2] = {
        {"Content-Type", "text/plain; charset=utf-8"}, {name, value}, {NULL, NULL}};

    return answer(to, status,
                  with_headers(MHD_create_response_from_buffer(
                                   strlen(text), (void *)(uintptr_t)text, MHD_RESPMEM_PERSISTENT),
                               headers));
}

/* --- a part of a file (RFC 9110, section 14) --- */

struct part {
    uint64_t from;
    uint64_t size;
    bool asked;
};

/* One range; others are not obeyed, as the RFC permits. False: it lies behind the end. */
static bool read_range(const char *text, uint64_t size, struct part *out)
{
    unsigned long long from = 0;
    unsigned long long to = 0;
    int end = 0;

    *out = (struct part){.size = size};
    if (text == NULL || strncmp(text, "bytes=", 6) != 0 || strpbrk(text, ", +") != NULL) {
        return true;
    }
    text += 6;
    if (sscanf(text, "-%llu%n", &to, &end) == 1 && text[end] == '\0') {
        out->size = to < size ? to : size;
        out->from = size - out->size;
        out->asked = true;
        return out->size > 0;
    }
    int count = sscanf(text, "%llu-%n%llu%n", &from, &end, &to, &end);
    if (text[0] == '-' || count < 1 || end == 0 || text[end] != '\0' || (count == 2 && to < from)) {
        return true;
    }
    if (from >= size) {
        return false;
    }
    *out = (struct part){.from = from, .size = size - from, .asked = true};
    if (count == 2 && to - from < out->size) {
        out->size = to - from + 1;
    }
    return true;
}

/* Takes the descriptor. */
static struct MHD_Response *create_body(int fd, struct part part)
{
    char bytes[SMALL_FILE_BYTES];

    if (part.size <= sizeof bytes &&
        pread(fd, bytes, part.size, (off_t)part.from) == (ssize_t)part.size) {
        (void)close(fd);
        return MHD_create_response_from_buffer(part.size, bytes, MHD_RESPMEM_MUST_COPY);
    }
    struct MHD_Response *response =
        MHD_create_response_from_fd_at_offset64(part.size, fd, part.from);
    if (response == NULL) {
        (void)close(fd);
    }
    return response;
}

/* Takes the descriptor. */
static struct MHD_Response *create_content(int fd, uint64_t size, struct part part,
                                           const char *path, const char *tag)
{
    char range[80];

    (void)snprintf(range, sizeof range, "bytes %ju-%ju/%ju", (uintmax_t)part.from,
                   (uintmax_t)(part.from + part.size - 1), (uintmax_t)size);
    const char *const headers[][2] = {{"Content-Type", type_of(path)},
                                      {"Accept-Ranges", "bytes"},
                                      {"ETag", tag},
                                      {part.asked ? "Content-Range" : NULL, range},
                                      {NULL, NULL}};
    return with_headers(create_body(fd, part), headers);
}

/* libmicrohttpd always states a length. Caches ignore it in a 304 (RFC 9111, section 3.2), but some
 * clients would wait for a body unless it is 0. */
static struct MHD_Response *create_unmodified(const char *tag, bool is_compressed)
{
    char weak[sizeof "W/" + SITE_TAG_SIZE];

    (void)snprintf(weak, sizeof weak, "W/%s", tag);
    const char *const headers[][2] = {{"ETag", is_compressed ? weak : tag},
                                      {is_compressed ? "Vary" : NULL, "Accept-Encoding"},
                                      {NULL, NULL}};
    return with_headers(MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT), headers);
}

static const char *header_of(struct MHD_Connection *from, const char *name)
{
    return MHD_lookup_connection_value(from, MHD_HEADER_KIND, name);
}

static bool browser_has(struct MHD_Connection *from, const char *tag)
{
    const char *list = header_of(from, "If-None-Match");

    return list != NULL && site_tag_is_listed(list, tag, true);
}

/* The proxy weakens the tag of a response that it compresses, and adds Vary. A 304 must repeat both
 * (RFC 9110, section 15.4.5), but the proxy passes it on unchanged. */
static bool has_compressed_copy(struct MHD_Connection *from, const char *tag)
{
    return header_of(from, "Accept-Encoding") != NULL &&
           !site_tag_is_listed(header_of(from, "If-None-Match"), tag, false);
}

/* Takes the descriptor. RFC 9110, section 13.2.2, gives the order of the conditions. */
static enum MHD_Result answer_file(struct MHD_Connection *to, int fd, const struct stat *info,
                                   const char *path)
{
    const uint64_t size = (uint64_t)info->st_size;
    const char *required = header_of(to, "If-Match");
    const char *resumed = header_of(to, "If-Range");
    char tag[SITE_TAG_SIZE];
    char range[80];
    struct part part = {.size = size};

    site_tag_make(fd, info, tag);
    if (required != NULL && !site_tag_is_listed(required, tag, false)) {
        (void)close(fd);
        return answer_text(to, MHD_HTTP_PRECONDITION_FAILED, "The file has changed.\n", NULL, NULL);
    }
    if (browser_has(to, tag)) {
        (void)close(fd);
        return answer(to, MHD_HTTP_NOT_MODIFIED,
                      create_unmodified(tag, has_compressed_copy(to, tag)));
    }
    if ((resumed == NULL || strcmp(resumed, tag) == 0) &&
        !read_range(header_of(to, "Range"), size, &part)) {
        (void)close(fd);
        (void)snprintf(range, sizeof range, "bytes */%ju", (uintmax_t)size);
        return answer_text(to, MHD_HTTP_RANGE_NOT_SATISFIABLE, "Range not satisfiable.\n",
                           "Content-Range", range);
    }
    return answer(to, part.asked ? MHD_HTTP_PARTIAL_CONTENT : MHD_HTTP_OK,
                  create_content(fd, size, part, path, tag));
}

/* Takes the descriptor. `path` is that of the request. */
static const struct cached_file *add_to_cache(const char *path, int fd, const struct stat *info,
                                              const char *name)
{
    const struct part whole = {.size = (uint64_t)info->st_size};
    struct cached_file file;

    site_tag_make(fd, info, file.tag);
    file.whole = create_content(fd, whole.size, whole, name, file.tag);
    file.unmodified = create_unmodified(file.tag, false);
    return site_cache_add(path, &file);
}

static enum MHD_Result answer_cached(struct MHD_Connection *to, const struct cached_file *file)
{
    if (file == NULL) {
        return MHD_NO;
    }
    if (!browser_has(to, file->tag)) {
        return MHD_queue_response(to, MHD_HTTP_OK, file->whole);
    }
    return has_compressed_copy(to, file->tag)
               ? answer(to, MHD_HTTP_NOT_MODIFIED, create_unmodified(file->tag, true))
               : MHD_queue_response(to, MHD_HTTP_NOT_MODIFIED, file->unmodified);
}

/* --- paths --- */

static bool is_hidden(const char *path)
{
    static const char known[] = "/.well-known/";

    for (const char *at = strstr(path, "/."); at != NULL; at = strstr(at + 1, "/.")) {
        if (strncmp(at, known, sizeof known - 1) != 0) {
            return true;
        }
    }
    return false;
}

/* libmicrohttpd passes on only a decoded query. The raw one lives as long as the request. */
struct request {
    bool begun;
    char query[]; /* with its question mark, or empty */
};

static void *on_uri(void *user, const char *uri, struct MHD_Connection *from)
{
    const char *query = uri != NULL ? uri + strcspn(uri, "?") : "";
    struct request *request = calloc(1, sizeof *request + strlen(query) + 1);

    (void)user, (void)from;
    if (request != NULL) {
        memcpy(request->query, query, strlen(query) + 1);
    }
    return request;
}

static void on_completed(void *user, struct MHD_Connection *from, void **request,
                         enum MHD_RequestTerminationCode why)
{
    (void)user, (void)from, (void)why;
    free(*request);
    *request = NULL;
}

/* A folder is asked for without its slash: relative links in its page would miss it. */
static enum MHD_Result answer_folder(struct MHD_Connection *to, const char *path, const char *query)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_~.";
    char place[3 * 256 + 2 + HEAD_BYTES];
    size_t size = 0;

    for (const char *at = strrchr(path, '/') + 1; *at != '\0' && size < sizeof place - 4; at++) {
        (void)snprintf(place + size, sizeof place - size,
                       strchr(plain, *at) != NULL ? "%c" : "%%%02X", (unsigned char)*at);
        size += strlen(place + size);
    }
    (void)snprintf(place + size, sizeof place - size, "/%s", query);
    return answer_text(to, MHD_HTTP_MOVED_PERMANENTLY, "Redirecting to the directory.\n",
                       "Location", place);
}

/* -1: it is not a regular file. */
static int open_page(const char *file, struct stat *info)
{
    const int fd = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (fd >= 0 && (fstat(fd, info) != 0 || !S_ISREG(info->st_mode))) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* A missing script or image must not be answered with the page of a single-page app. */
static bool wants_page(struct MHD_Connection *from, const char *path)
{
    const char *accept = header_of(from, "Accept");

    return strchr(strrchr(path, '/'), '.') == NULL ||
           (accept != NULL && strstr(accept, "text/html") != NULL);
}

static enum MHD_Result answer_missing(struct MHD_Connection *to, const char *path, bool is_folder,
                                      const char *query)
{
    const char *const headers[][2] = {{"Content-Type", type_of(".html")}, {NULL, NULL}};
    char file[PATH_SIZE];
    struct stat info = {0};
    const bool valid = path[0] == '/' && !is_hidden(path) &&
                       snprintf(file, sizeof file, ".%s.html", path) < PATH_SIZE;
    int fd = valid && path[strlen(path) - 1] != '/' ? open_page(file, &info) : -1;

    if (fd < 0 && is_folder) {
        return answer_folder(to, path, query);
    }
    fd = fd < 0 && valid && wants_page(to, path) ? open_page("200.html", &info) : fd;
    if (fd >= 0) {
        return answer_file(to, fd, &info, ".html");
    }
    fd = open_page("404.html", &info);
    if (fd < 0) {
        return answer_text(to, MHD_HTTP_NOT_FOUND, "Page not found.\n", NULL, NULL);
    }
    const struct part whole = {.size = (uint64_t)info.st_size};
    return answer(to, MHD_HTTP_NOT_FOUND, with_headers(create_body(fd, whole), headers));
}

static enum MHD_Result on_request(void *user, struct MHD_Connection *from, const char *path,
                                  const char *method, const char *version, const char *body,
                                  size_t *body_size, void **request)
{
    struct request *r = *request;
    char file[PATH_SIZE];
    struct stat info = {0};

    (void)user, (void)version, (void)body, (void)body_size;
    if (r == NULL) {
        return MHD_NO;
    }
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0) {
        return answer_text(from, MHD_HTTP_METHOD_NOT_ALLOWED, "Method not allowed.\n", "Allow",
                           "GET, HEAD");
    }
    if (!r->begun || *body_size > 0) { /* an answer before the end ends the connection */
        r->begun = true;
        *body_size = 0;
        return MHD_YES;
    }
    const bool is_plain = header_of(from, "Range") == NULL && header_of(from, "If-Match") == NULL;
    const struct cached_file *cached = is_plain ? site_cache_find(path) : NULL;
    if (cached != NULL) {
        return answer_cached(from, cached);
    }
    size_t size = strlen(path);
    bool folder = size > 0 && path[size - 1] == '/';
    int length = snprintf(file, sizeof file, ".%s%s", path, folder ? "index.html" : "");
    int fd = path[0] == '/' && !is_hidden(path) && length < PATH_SIZE
                 ? open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
                 : -1;
    if (fd >= 0 && fstat(fd, &info) == 0 && S_ISREG(info.st_mode)) {
        return is_plain && info.st_size <= SMALL_FILE_BYTES
                   ? answer_cached(from, add_to_cache(path, fd, &info, file))
                   : answer_file(from, fd, &info, file);
    }
    bool is_folder = fd >= 0 && S_ISDIR(info.st_mode) && !folder;
    if (fd >= 0) {
        (void)close(fd);
    }
    /* a directory with an index.html takes precedence over PATH.html */
    if (is_folder && snprintf(file, sizeof file, ".%s/index.html", path) < PATH_SIZE &&
        access(file, F_OK) == 0) {
        return answer_folder(from, path, r->query);
    }
    return answer_missing(from, path, is_folder, r->query);
}

/* In a small VM, further visitors wait instead of exhausting its memory. */
static unsigned connection_limit(void)
{
    char text[32] = "";
    int fd = open("/sys/fs/cgroup/memory.max", O_RDONLY | O_CLOEXEC);

    fd = fd >= 0 ? fd : open("/sys/fs/cgroup/memory/memory.limit_in_bytes", O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)!read(fd, text, sizeof text - 1);
        (void)close(fd);
    }
    const unsigned long long fitting = strtoull(text, NULL, 10) / 2 / CONNECTION_BYTES;
    return fitting > 0 && fitting < CONNECTIONS_MAX ? (unsigned)fitting : CONNECTIONS_MAX;
}

int main(void)
{
    const char *text = getenv("PORT");
    char *end = NULL;
    long port = text != NULL ? strtol(text, &end, 10) : 0;

    if (port < 1 || port > UINT16_MAX || *end != '\0') {
        (void)fprintf(stderr, "flysite: PORT must be a number from 1 to %d\n", UINT16_MAX);
        return EXIT_USAGE;
    }
    const struct sockaddr_in at = {.sin_family = AF_INET,
                                   .sin_port = htons((uint16_t)port),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct MHD_Daemon *server =
        MHD_start_daemon(MHD_USE_EPOLL, 0, NULL, NULL, on_request, NULL, MHD_OPTION_SOCK_ADDR, &at,
                         MHD_OPTION_URI_LOG_CALLBACK, on_uri, NULL, MHD_OPTION_NOTIFY_COMPLETED,
                         on_completed, NULL, MHD_OPTION_CONNECTION_LIMIT, connection_limit(),
                         MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)CONNECTION_BYTES,
                         MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)SILENCE_S, MHD_OPTION_END);
    if (server == NULL) {
        (void)fprintf(stderr, "flysite: cannot listen on 127.0.0.1:%ld: %s\n", port,
                      strerror(errno));
        return EXIT_FAILURE;
    }
    while (MHD_run_wait(server, site_cache_expire()) == MHD_YES) {
    }
    return EXIT_FAILURE;
}
