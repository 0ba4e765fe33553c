#include "client/source/runtime/php_adapt.h"

#include <ctype.h>
#include <string.h>

#include "client/source/detect/sources.h"

/* With short tags, "<?xml" outside PHP code is a syntax error, so the template gets code that
 * prints the "<". PHP's own tokenizer tells such a declaration from one in a string. */
static const char print_xml_declarations[] =
    "find . -type f \\( -name '*.php' -o -name '*.phtml' \\) -exec php -d short_open_tag=1 "
    "-d memory_limit=-1 -r '"
    "foreach (array_slice($argv, 1) as $path) { "
    "$old = file_get_contents($path); "
    "if (strpos($old, \"<?xml\") === false) continue; "
    "$new = \"\"; $at = 0; "
    "foreach (@token_get_all($old) as $token) { "
    "$text = is_array($token) ? $token[1] : $token; "
    "$new .= ($token[0] === T_OPEN_TAG and preg_match(\"/^<[?]xml[-\\s]/\", substr($old, $at, 6))) "
    "? \"<?=chr(60)?>?\" : $text; "
    "$at += strlen($text); } "
    "if ($new !== $old) file_put_contents($path, $new); }' {} +";

/* The edge ends TLS, and mod_rewrite takes %{HTTPS} only from Apache's own connection. A rule that
 * redirects to HTTPS would do so forever. */
static const char trust_edge_for_https[] =
    "find . -type f -name .htaccess -exec sed -i "
    "'/^[[:space:]]*RewriteCond/s/%{HTTPS}/%{ENV:" PHP_HTTPS_VARIABLE "}/g' {} +";

static void find_short_tag(void *user, const char *path, const char *text)
{
    bool *found = user;

    (void)path;
    *found |= text != NULL && strncmp(text, "<?", 2) == 0 && isspace((unsigned char)text[2]);
    /* Some apps guard their data files with this, which is no long tag without a space. */
    *found |= text != NULL && strstr(text, "<?php/") != NULL;
}

bool php_has_short_tags(const char *folder)
{
    bool found = false;

    sources_walk(folder, ".php .phtml", find_short_tag, &found);
    return found;
}

void php_adapt_files(const struct recipe *r, FILE *out)
{
    if (php_has_short_tags(r->folder)) {
        recipe_run(out, print_xml_declarations);
    }
    recipe_run(out, trust_edge_for_https);
}
