#include "client/source/detect/open_tags.h"

#include <ctype.h>
#include <string.h>

#include "client/source/detect/sources.h"

static void find_open_tags(void *user, const char *path, const char *text)
{
    struct open_tags *found = user;

    (void)path;
    if (text == NULL) {
        return;
    }
    found->has_short_tag |= strncmp(text, "<?", 2) == 0 && isspace((unsigned char)text[2]);
    for (const char *at = text; at != NULL; at = strstr(at, "?>")) {
        at += strspn(at, "?> \t\r\n");
        found->has_xml_declaration |= strncmp(at, "<?xml", strlen("<?xml")) == 0;
    }
}

struct open_tags open_tags_find(const char *folder)
{
    struct open_tags tags = {0};

    sources_walk(folder, ".php .phtml", find_open_tags, &tags);
    return tags;
}
