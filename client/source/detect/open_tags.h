/* open_tags - how the scripts of a PHP app use "<?". */
#ifndef FLY_CLIENT_SOURCE_DETECT_OPEN_TAGS_H
#define FLY_CLIENT_SOURCE_DETECT_OPEN_TAGS_H

#include <stdbool.h>

struct open_tags {
    bool has_short_tag;
    bool has_xml_declaration; /* outside PHP code, where short tags make it a syntax error */
};

struct open_tags open_tags_find(const char *folder);

#endif
