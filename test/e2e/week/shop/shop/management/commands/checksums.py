import time
import zlib

from django.core.management import BaseCommand

from shop.models import Upload


class Command(BaseCommand):
    def handle(self, **_):
        while True:
            for upload in Upload.objects.filter(checksum=""):
                with upload.file.open() as file:
                    upload.checksum = zlib.crc32(file.read())
                upload.save()
            time.sleep(1)
