#include "client/deploy/rollout/page_signs.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { TAG_SIZE = 1024, TITLE_SIZE = 160 };

#define INSTALLER "@(install?(er|ation)|setup|onboarding)"

static bool matches(const char *pattern, const char *text)
{
    return fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

bool page_signs_is_installer_path(const char *path)
{
    return matches("*[/=]" INSTALLER "?([!a-z]*)", path) && !matches("*/doc?(s)/*", path);
}

bool page_signs_is_localhost(const char *url)
{
    return matches("http?(s)://@(localhost|127.0.0.1|0.0.0.0)?([:/]*)", url);
}

static void add_file(struct page_signs *signs, const char *tag, const char *attribute)
{
    const char *value = strcasestr(tag, attribute);

    if (value == NULL || signs->file_count == PAGE_FILES_MAX) {
        return;
    }
    value += strlen(attribute);
    value += strspn(value, "\"'");
    char *file = signs->files[signs->file_count];
    const size_t size = strcspn(value, "\"'\t\r\n ");
    (void)snprintf(file, PAGE_FILE_SIZE, "%.*s", (int)size, value);
    /* An ampersand may begin an entity, and a brace a template. */
    const bool is_path = strpbrk(file, ":&{") == NULL && strncmp(file, "//", 2) != 0;
    if (size > 0 && size < PAGE_FILE_SIZE && (is_path || page_signs_is_localhost(file))) {
        signs->file_count++;
    }
}

static const char *skip_past(const char *text, const char *end)
{
    const char *found = strcasestr(text, end);

    return found != NULL ? found + strlen(end) : text + strlen(text);
}

/* Returns where the page's visible text continues. */
static const char *read_tag(const char *at, struct page_signs *signs)
{
    const char *after = skip_past(at, ">");
    char title[TITLE_SIZE];
    char tag[TAG_SIZE];

    (void)snprintf(tag, sizeof tag, "%.*s", (int)strcspn(at, ">"), at);
    if (matches("<!--*", tag)) {
        return skip_past(at, "-->");
    }
    if (matches("<style*", tag)) {
        return skip_past(after, "</style>");
    }
    if (matches("<script*", tag)) {
        add_file(signs, tag, " src=");
        return skip_past(after, "</script>");
    }
    if (matches("<link*stylesheet*", tag)) {
        add_file(signs, tag, " href=");
    } else if (matches("<title*", tag)) {
        (void)snprintf(title, sizeof title, "%.*s ", (int)strcspn(after, "<"), after);
        signs->is_installer |= matches("?(*[!a-z])" INSTALLER "[!a-z]*", title);
    }
    return after;
}

void page_signs_read(const char *html, struct page_signs *out)
{
    *out = (struct page_signs){.is_installer = false};
    for (const char *at = html; *at != '\0';) {
        const size_t size = strcspn(at, "<");
        at = at[size] == '<' ? read_tag(at + size, out) : at + size;
    }
    if (strcasestr(html, "<base ") != NULL) {
        out->file_count = 0;
    }
}
