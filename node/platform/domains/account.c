#include "node/platform/domains/account.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <sodium.h>
#include <string.h>

#include "proto/base/check.h"

#define FILE_NAME "acme.key"

enum { COORDINATE_SIZE = 32, BASE64URL = sodium_base64_VARIANT_URLSAFE_NO_PADDING };

static enum fly_status create(const struct folder *folder, struct acme_account *out,
                              struct fly_error *error)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    BIO *text = BIO_new(BIO_s_secmem());

    FLY_CHECK(key != NULL && text != NULL &&
              PEM_write_bio_PrivateKey_traditional(text, key, NULL, NULL, 0, NULL, NULL) == 1);
    const int size = BIO_read(text, out->key, sizeof out->key - 1);
    FLY_CHECK(size > 0);
    BIO_free(text);
    EVP_PKEY_free(key);
    return folder_write(folder, FILE_NAME, out->key, (size_t)size, error);
}

static bool encode_coordinate(const EVP_PKEY *key, const char *name,
                              char out[static DOMAIN_THUMBPRINT_SIZE])
{
    uint8_t bytes[COORDINATE_SIZE];
    BIGNUM *number = NULL;
    const bool found = EVP_PKEY_get_bn_param(key, name, &number) == 1 &&
                       BN_bn2binpad(number, bytes, sizeof bytes) == (int)sizeof bytes;

    BN_free(number);
    if (found) {
        (void)sodium_bin2base64(out, DOMAIN_THUMBPRINT_SIZE, bytes, sizeof bytes, BASE64URL);
    }
    return found;
}

static bool find_thumbprint(struct acme_account *account)
{
    BIO *text = BIO_new_mem_buf(account->key, -1);
    EVP_PKEY *key = text != NULL ? PEM_read_bio_PrivateKey(text, NULL, NULL, "") : NULL;
    char x[DOMAIN_THUMBPRINT_SIZE];
    char y[DOMAIN_THUMBPRINT_SIZE];
    char jwk[160];
    uint8_t hash[crypto_hash_sha256_BYTES];

    const bool found = key != NULL && encode_coordinate(key, OSSL_PKEY_PARAM_EC_PUB_X, x) &&
                       encode_coordinate(key, OSSL_PKEY_PARAM_EC_PUB_Y, y);
    EVP_PKEY_free(key);
    BIO_free(text);
    ERR_clear_error();
    if (found) {
        (void)snprintf(jwk, sizeof jwk,
                       "{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\"%s\",\"y\":\"%s\"}", x, y);
        (void)crypto_hash_sha256(hash, (const uint8_t *)jwk, strlen(jwk));
        (void)sodium_bin2base64(account->thumbprint, sizeof account->thumbprint, hash, sizeof hash,
                                BASE64URL);
    }
    return found;
}

enum fly_status acme_account_load(const struct folder *folder, struct acme_account *out,
                                  struct fly_error *error)
{
    ssize_t size = -1;

    *out = (struct acme_account){.key = ""};
    enum fly_status status =
        folder_read(folder, FILE_NAME, out->key, sizeof out->key - 1, &size, error);
    if (status == FLY_OK && size < 0) {
        status = create(folder, out, error);
    }
    if (status == FLY_OK && !find_thumbprint(out)) {
        return fly_error_set(error, FLY_DATA_LOSS,
                             "%s/" FILE_NAME " is damaged: delete it to get a new ACME account",
                             folder->dir);
    }
    return status;
}
