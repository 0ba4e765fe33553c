#include "client/source/detect/short_tags.h"

#include <ctype.h>
#include <regex.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/source/detect/app_parts.h"
#include "client/source/detect/sources.h"
#include "proto/base/check.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define SCRIPTS ".php .phtml .inc"
#define XML_INCLUDE                                                                                \
    "\\<(include|require)(_once)?[ (]+[\"'$_A-Za-z][^;\n]*[.](svg|xml|rss|atom)[\"'][ )]*(;|[?]>)"

struct search {
    char short_tag[APP_WORD_SIZE];   /* the first file with one; "": none */
    char xml_include[APP_WORD_SIZE]; /* the same */
    bool as_in_0_15; /* which also took a tag within a string, and fewer tags at the start */
    regex_t pattern;
};

/* "<?php/" is a short tag too, because a long one ends with white space. */
static bool begins_with_short_tag(const char *text)
{
    text += strspn(text, BYTE_ORDER_MARK " \t\r\n");
    if (strncasecmp(text, "<?php", strlen("<?php")) == 0) {
        return strchr(" \t\r\n", text[strlen("<?php")]) == NULL;
    }
    return strncmp(text, "<?", 2) == 0 && text[2] != '=' && strncasecmp(text + 2, "xml", 3) != 0;
}

static bool has_tag_of_0_15(const char *text)
{
    return (strncmp(text, "<?", 2) == 0 && isspace((unsigned char)text[2])) ||
           strstr(text, "<?php/") != NULL;
}

static void find_short_tag(void *user, const char *path, const char *text)
{
    struct search *s = user;

    if (text == NULL || s->short_tag[0] != '\0') {
        return;
    }
    if (s->as_in_0_15 ? has_tag_of_0_15(text) : begins_with_short_tag(text)) {
        (void)snprintf(s->short_tag, sizeof s->short_tag, "%s", path);
    }
}

/* The declaration of an included image or feed would be a syntax error. The build cannot edit such
 * a file, because Apache may also serve it as it is. */
static void find_xml_include(void *user, const char *path, const char *text)
{
    struct search *s = user;

    if (text != NULL && s->xml_include[0] == '\0' && regexec(&s->pattern, text, 0, NULL, 0) == 0) {
        (void)snprintf(s->xml_include, sizeof s->xml_include, "%s", path);
    }
}

static void find_xml_template(void *user, const char *path, const char *text)
{
    struct search *s = user;

    if (text != NULL && strncmp(text, "<?xml", strlen("<?xml")) == 0 &&
        sources_contain(text, "<?php|<?=")) {
        (void)snprintf(s->xml_include, sizeof s->xml_include, "%s", path);
    }
}

static void search(const char *folder, struct search *s)
{
    s->short_tag[0] = s->xml_include[0] = '\0';
    sources_walk(folder, SCRIPTS, find_short_tag, s);
    if (s->short_tag[0] != '\0') {
        FLY_CHECK(regcomp(&s->pattern, XML_INCLUDE, REG_EXTENDED | REG_NOSUB) == 0);
        sources_walk(folder, SCRIPTS, find_xml_include, s);
        sources_walk(folder, ".tpl .html .xhtml .xml .rss .atom .svg", find_xml_template, s);
        regfree(&s->pattern);
    }
}

static bool detect(const char *folder, bool as_in_0_15)
{
    struct search s = {.as_in_0_15 = as_in_0_15};

    search(folder, &s);
    return s.short_tag[0] != '\0' && s.xml_include[0] == '\0';
}

bool short_tags_are_needed(const char *folder)
{
    return detect(folder, false);
}

bool short_tags_were_detected(const char *folder)
{
    return detect(folder, true);
}

void short_tags_note_off(struct app *app, const char *folder)
{
    const struct app_file warning = {.app = app, .name = "warning"};
    struct search s = {.as_in_0_15 = false};

    search(folder, &s);
    if (s.xml_include[0] != '\0') {
        app_note(&warning, 0,
                 "visitors may get the source of %.60s, because short tags stay off for the XML "
                 "in %.60s: begin all code with `<?php `, including the space",
                 s.short_tag, s.xml_include);
    } else if (s.short_tag[0] != '\0') {
        app_note(&warning, 0,
                 "visitors may get the source of %.60s, because short tags are off: begin all code "
                 "with `<?php `, or set `" APP_SHORT_TAGS " = true` under [build] in flylight.toml",
                 s.short_tag);
    }
}
