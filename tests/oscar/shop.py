"""A shop on django-oscar with its own templates, served by a thread of this process."""

import logging
import socketserver
import threading
from wsgiref import simple_server

import django
import oscar
import oscar.defaults
from django.apps import apps
from django.conf import settings
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.urls import include, path

urlpatterns = []


def start(folder):
    """Starts an empty shop with its data in a folder. Returns its address."""
    defaults = {name: value for name, value in vars(oscar.defaults).items() if name.startswith("OSCAR_")}
    processors = [
        "django.template.context_processors.request",
        "django.template.context_processors.i18n",
        "django.contrib.auth.context_processors.auth",
        "django.contrib.messages.context_processors.messages",
        "oscar.apps.search.context_processors.search_form",
        "oscar.core.context_processors.metadata",
    ]
    templates = {"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}
    search = {"ENGINE": "haystack.backends.whoosh_backend.WhooshEngine", "PATH": str(folder / "index")}
    settings.configure(
        **defaults | {"OSCAR_PRODUCTS_PER_PAGE": 5},
        SECRET_KEY="only for this test",
        ALLOWED_HOSTS=["127.0.0.1"],
        ROOT_URLCONF=__name__,
        SITE_ID=1,
        LANGUAGE_CODE="en-gb",
        STATIC_URL="/static/",
        MEDIA_URL="/media/",
        MEDIA_ROOT=folder / "media",
        INSTALLED_APPS=[*oscar.INSTALLED_APPS, "sorl.thumbnail"],
        DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": folder / "shop.db"}},
        # Tables are created from the models, which is much faster.
        MIGRATION_MODULES=WithoutMigrations(),
        HAYSTACK_CONNECTIONS={"default": search},
        TEMPLATES=[templates | {"OPTIONS": {"context_processors": processors}}],
        MIDDLEWARE=[
            "django.contrib.sessions.middleware.SessionMiddleware",
            "django.middleware.csrf.CsrfViewMiddleware",
            "django.contrib.auth.middleware.AuthenticationMiddleware",
            "django.contrib.messages.middleware.MessageMiddleware",
            "oscar.apps.basket.middleware.BasketMiddleware",
        ],
        LOGGING_CONFIG=None,
    )
    logging.captureWarnings(True)
    logging.basicConfig(level=logging.ERROR)
    django.setup()
    call_command("migrate", run_syncdb=True, verbosity=0)
    urlpatterns.append(path("i18n/", include("django.conf.urls.i18n")))
    urlpatterns.append(path("", include(apps.get_app_config("oscar").urls[0])))
    return serve(get_wsgi_application())


def serve(application):
    """Serves a WSGI application on a free port of loopback. Returns its address."""
    server = simple_server.make_server("127.0.0.1", 0, application, Server, QuietHandler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"


def add(title, category, parent=None, structure="standalone"):
    """Adds a product, a parent of variants, or a variant of `parent`."""
    from oscar.apps.catalogue.categories import create_from_breadcrumbs

    products = apps.get_model("catalogue", "Product").objects
    upc = f"ART-{products.count() + 1:04}"
    if parent:
        return products.create(title=title, upc=upc, parent=parent, structure="child")
    kind, _ = apps.get_model("catalogue", "ProductClass").objects.get_or_create(name="Goods")
    product = products.create(title=title, upc=upc, product_class=kind, structure=structure)
    product.categories.add(create_from_breadcrumbs(category))
    return product


def offer(product, price, count):
    """Sets the price of a product, and the number in stock."""
    partner, _ = apps.get_model("partner", "Partner").objects.get_or_create(name="Warehouse")
    values = {"price": price, "num_in_stock": count}
    product.stockrecords.update_or_create(partner=partner, partner_sku=product.upc, defaults=values)


def index():
    """Builds the search index, from which the catalogue takes its lists."""
    call_command("update_index", verbosity=0)


class WithoutMigrations(dict):
    def __contains__(self, _):
        return True

    def __missing__(self, _):
        return None


class Server(socketserver.ThreadingMixIn, simple_server.WSGIServer):
    daemon_threads = True


class QuietHandler(simple_server.WSGIRequestHandler):
    def log_message(self, *_):
        pass
