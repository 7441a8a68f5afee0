from django.core.management import BaseCommand

from shop.models import Upload


class Command(BaseCommand):
    def handle(self, **_):
        return f"{Upload.objects.count()} uploads"
