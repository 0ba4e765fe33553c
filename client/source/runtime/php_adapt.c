#include "client/source/runtime/php_adapt.h"

#include "client/source/runtime/php_rules.h"

/* With short tags, "<?xml" outside PHP code is a syntax error, so the template gets code that
 * prints the "<". PHP's own tokenizer tells such a declaration from one in a string. */
static const char print_xml_declarations[] =
    "find . -type f \\( -name '*.php' -o -name '*.phtml' -o -name '*.inc' \\) "
    "-exec php -d short_open_tag=1 -d memory_limit=-1 -r '"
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

void php_adapt_files(const struct recipe *r, FILE *out)
{
    if (php_rules_have(r->app, APP_SHORT_TAGS)) {
        recipe_run(out, print_xml_declarations);
    }
    recipe_run(out, trust_edge_for_https);
}
