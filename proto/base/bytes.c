#include "proto/base/bytes.h"

#include <string.h>

#include "proto/base/check.h"

struct fly_writer fly_writer_over(void *data, size_t max)
{
    return (struct fly_writer){.data = data, .max = max};
}

void fly_put_string8(struct fly_writer *w, const char *text)
{
    size_t size = strlen(text);

    FLY_CHECK(size <= UINT8_MAX);
    fly_put_u8(w, (uint8_t)size);
    fly_put_bytes(w, text, size);
}

struct fly_reader fly_reader_over(const void *data, size_t size)
{
    return (struct fly_reader){.data = data, .size = size};
}

void fly_get_string8(struct fly_reader *r, char *out, size_t max)
{
    size_t size = fly_get_u8(r);
    const uint8_t *p = size > 0 ? fly_get_bytes(r, size) : NULL;

    FLY_CHECK(max > 0);
    out[0] = '\0';
    if (size == 0 || p == NULL) {
        return;
    }
    if (size >= max || memchr(p, '\0', size) != NULL) {
        r->failed = true;
        return;
    }
    memcpy(out, p, size);
    out[size] = '\0';
}

size_t fly_reader_left(const struct fly_reader *r)
{
    return r->failed ? 0 : r->size - r->offset;
}

bool fly_reader_done(const struct fly_reader *r)
{
    return !r->failed && r->offset == r->size;
}

bool fly_copy_string(char *out, size_t max, const char *text)
{
    size_t size = strlen(text);
    bool fits = size < max;

    FLY_CHECK(max > 0);
    if (!fits) {
        size = max - 1;
        while (size > 0 && ((uint8_t)text[size] & 0xc0) == 0x80) { /* within a character */
            size--;
        }
    }
    memcpy(out, text, size);
    out[size] = '\0';
    return fits;
}

bool fly_append_string(char *out, size_t max, const char *text)
{
    const size_t size = strlen(out);

    return fly_copy_string(out + size, max - size, text);
}

/* A token is ASCII, in which U+2010 to U+2013 are hyphens and U+2014 is two. */
static size_t put_hyphens(const char *from, char *to)
{
    const unsigned char *c = (const unsigned char *)from;
    bool dash = c[0] == 0xe2 && c[1] == 0x80 && c[2] >= 0x90 && c[2] <= 0x94;
    size_t size = !dash ? 0 : c[2] == 0x94 ? 2 : 1;

    memset(to, '-', size);
    return size;
}

/* Where a token begins that stands in a letter, and its paragraph ends; or behind "FLYRPC_TOKEN=".
 */
static char *find_token(char *text)
{
    static const char *const heads[] = {"v4.public.", "fly-join-1."};
    char *from = text;

    for (size_t i = 0; i < sizeof heads / sizeof heads[0]; i++) {
        char *head = strstr(text, heads[i]);
        for (char *end = head != NULL ? strchr(head, '\n') : NULL; end != NULL;
             end = strchr(end + 1, '\n')) {
            if (end[1 + strspn(end + 1, " \t\r>")] == '\n') {
                *end = '\0';
            }
        }
        if (head != NULL) {
            return head;
        }
    }
    for (char *c = strchr(text, '='); c != NULL; c = strchr(c + 1, '=')) {
        /* mails break a line behind = */
        size_t ends = strspn(c + 1, "\r\n");
        from = ends == 0 || c[1 + ends] == '\0' ? c + 1 : from;
    }
    return from;
}

void fly_bare_token(char *text)
{
    const char *from = find_token(text);

    while (*from != '\0') {
        size_t hyphens = put_hyphens(from, text);
        text += hyphens;
        if (hyphens == 0 && (*from & 0x80) == 0 && strchr(" \t\r\n\"'`<>(){}*,;=", *from) == NULL) {
            *text++ = *from;
        }
        from += hyphens > 0 ? 3 : 1;
    }
    *text = '\0';
}
