#include "proto/model/region_list.h"

#include <strings.h>

bool region_is_any(const char *word)
{
    return strcasecmp(word, "any") == 0;
}
