#include "client/command/database/versions.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"

struct span {
    const char *start;
    size_t size;
};

struct version version_parse(const char *text)
{
    struct version version = {.count = 0};
    const char *at = text != NULL ? text : "";
    char *end = NULL;

    if (at[strspn(at, DIGITS)] == ':') { /* Debian's epoch */
        at += strspn(at, DIGITS) + 1;
    }
    while (version.count < VERSION_PARTS_MAX && isdigit((unsigned char)*at)) {
        version.parts[version.count++] = (unsigned)strtoul(at, &end, 10);
        at = *end == '.' ? end + 1 : "";
    }
    return version;
}

/* An image without a tag has an empty one, at the end of its repository. */
static struct span tag_of(const char *image)
{
    const size_t size = strcspn(image, "@");
    const char *slash = memrchr(image, '/', size);
    const char *name = slash != NULL ? slash : image;
    const char *colon = memchr(name, ':', size - (size_t)(name - image));
    const char *start = colon != NULL ? colon + 1 : image + size;

    return (struct span){start, size - (size_t)(start - image)};
}

/* `size` 0: the tag has none. */
static struct span number_of(const char *image)
{
    const struct span tag = tag_of(image);
    const char *start = tag.start;

    for (const char *at = tag.start; at + 2 < tag.start + tag.size; at++) {
        if (strncmp(at, "pg", 2) == 0 && isdigit((unsigned char)at[2])) {
            start = at + 2;
        }
    }
    return (struct span){start, isdigit((unsigned char)*start) ? strspn(start, DIGITS ".") : 0};
}

struct version version_of_image(const char *image)
{
    const struct span number = number_of(image);

    return version_parse(number.size > 0 ? number.start : NULL);
}

bool version_is_older(struct version a, struct version b)
{
    for (unsigned i = 0; i < a.count && i < b.count; i++) {
        if (a.parts[i] != b.parts[i]) {
            return a.parts[i] < b.parts[i];
        }
    }
    return false;
}

bool version_replace(const char *image, const char *version, char out[static VERSION_IMAGE_SIZE])
{
    const struct span number = number_of(image);
    const char *rest = number.start + number.size;
    const int size = snprintf(out, VERSION_IMAGE_SIZE, "%.*s%s%.*s", (int)(number.start - image),
                              image, version, (int)strcspn(rest, "@"), rest);

    return number.size > 0 && size < VERSION_IMAGE_SIZE;
}

static const char *skip(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : text;
}

static struct span repository_of(const char *image)
{
    const char *name = skip(skip(image, "docker.io/"), "library/");
    const size_t size = (size_t)(tag_of(name).start - name);

    return (struct span){name, size > 0 && name[size - 1] == ':' ? size - 1 : size};
}

bool version_same_repository(const char *a, const char *b)
{
    const struct span x = repository_of(a);
    const struct span y = repository_of(b);

    return x.size == y.size && memcmp(x.start, y.start, x.size) == 0;
}

static void read_letters(const char *image, char out[static VERSION_IMAGE_SIZE])
{
    const struct span tag = tag_of(image);
    size_t size = 0;

    for (size_t i = 0; i < tag.size && size + 1 < VERSION_IMAGE_SIZE; i++) {
        if (isalpha((unsigned char)tag.start[i])) {
            out[size++] = tag.start[i];
        }
    }
    out[size] = '\0';
}

bool version_same_flavour(const char *a, const char *b)
{
    char x[VERSION_IMAGE_SIZE];
    char y[VERSION_IMAGE_SIZE];

    read_letters(a, x);
    read_letters(b, y);
    return strcmp(x, y) == 0;
}
