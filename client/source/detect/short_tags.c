#include "client/source/detect/short_tags.h"

#include <ctype.h>
#include <regex.h>
#include <stdio.h>
#include <string.h>

#include "client/source/detect/app_parts.h"
#include "client/source/detect/sources.h"
#include "proto/base/check.h"

#define SCRIPTS ".php .phtml .inc"
#define XML_INCLUDE                                                                                \
    "\\<(include|require)(_once)?[ (]+[\"'$_A-Za-z][^;\n]*[.](svg|xml|rss|atom)[\"'][ )]*(;|[?]>)"

struct search {
    char short_tag[APP_WORD_SIZE];   /* the first file with one; "": none */
    char xml_include[APP_WORD_SIZE]; /* the same */
    regex_t pattern;
};

static void find_short_tag(void *user, const char *path, const char *text)
{
    struct search *s = user;

    if (text == NULL || s->short_tag[0] != '\0') {
        return;
    }
    /* Some apps guard their data files with the latter, which is no long tag without a space. */
    if ((strncmp(text, "<?", 2) == 0 && isspace((unsigned char)text[2])) ||
        strstr(text, "<?php/") != NULL) {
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

bool short_tags_are_on(const char *folder)
{
    struct search s;

    search(folder, &s);
    return s.short_tag[0] != '\0' && s.xml_include[0] == '\0';
}

void short_tags_note(struct app *app, const char *folder)
{
    struct search s;

    search(folder, &s);
    if (s.xml_include[0] != '\0') {
        app_note(&(struct app_file){.app = app, .name = "warning"}, 0,
                 "visitors may get the source of %.60s, because short tags stay off for the XML "
                 "in %.60s: begin all code with `<?php `, including the space",
                 s.short_tag, s.xml_include);
    }
}
