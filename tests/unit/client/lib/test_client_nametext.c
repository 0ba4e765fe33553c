/* nametext: names of VMs as people type and paste them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/input/nametext.h"
#include "proto/base/check.h"

#define LONG_NAME "a123456789b123456789c123456789d123456789e123456789f123456789123"

static void test_names(void **state)
{
    static const struct {
        const char *text;
        const char *name;     /* NULL: it is refused */
        const char *proposed; /* by the refusal; NULL: nothing */
    } cases[] = {
        {"shop", "shop", NULL},
        {"SHOP", "shop", NULL},
        {" shop\r\n", "shop", NULL},
        {"shop.", "shop", NULL},
        {"\uff33hop", "shop", NULL},
        {"shop.localhost", "shop", NULL},
        {"Shop.localhost.:7480", "shop", NULL},
        {"http://shop.localhost:7480/cart?id=1#end", "shop", NULL},
        {LONG_NAME, LONG_NAME, NULL},
        {"my shop", NULL, "my-shop"},
        {"M\u00fcller & S\u00f6hne", NULL, "muller-sohne"},
        {"Mu\u0308ller", NULL, "muller"},
        {"my.shop", NULL, "my-shop"},
        {"a.shop.localhost", NULL, "a-shop"},
        {"_shop_", NULL, "shop"},
        {"shop:8080", NULL, "shop"},
        {"https://shop.example.com/", NULL, "shop"},
        {LONG_NAME "4", NULL, LONG_NAME},
        {"", NULL, NULL},
        {".", NULL, NULL},
        {".localhost", NULL, NULL},
        {"\u5e97", NULL, NULL},
        {"\xff", NULL, NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        char name[FLY_NAME_SIZE] = "";
        struct fly_error error = {0};
        enum fly_status status = nametext_read(cases[i].text, name, &error);
        char words[128] = "";
        if (cases[i].proposed != NULL) {
            (void)snprintf(words, sizeof words, "did you mean %s?", cases[i].proposed);
        }
        if (status != (cases[i].name != NULL ? FLY_OK : FLY_INVALID_ARGUMENT) ||
            strcmp(name, cases[i].name != NULL ? cases[i].name : "") != 0 ||
            strstr(error.text, words) == NULL ||
            (strstr(error.text, "mean") == NULL) != (cases[i].proposed == NULL)) {
            fail_msg("'%s': '%s', %s", cases[i].text, name, error.text);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_names)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
