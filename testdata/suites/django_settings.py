"""Settings for Django's runtests.py. libpq takes the address from PGHOST and PGPORT."""

DATABASES = {
    alias: {"ENGINE": "django.db.backends.postgresql", "NAME": alias, "USER": "postgres"}
    for alias in ("default", "other")
}
SECRET_KEY = "tests"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]  # the default is slow on purpose
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
TEST_RUNNER = "django_runner.Runner"
