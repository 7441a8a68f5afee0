// grpc-main.ts ADDRESS:PORT HOST [ROOT_FILE]: prints what a stream and a failing call return.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Client, credentials } from '@grpc/grpc-js';
import { ECHO_SERVICE } from './echo-service.ts';

const [target = '', host = '', root] = process.argv.slice(2);
const client = new Client(
  target,
  root ? credentials.createSsl(readFileSync(root)) : credentials.createInsecure(),
  {
    'grpc.default_authority': host,
    'grpc.ssl_target_name_override': host,
    'grpc.enable_http_proxy': 0,
  },
);
const { chat, refuse } = ECHO_SERVICE;

const stream = client.makeBidiStreamRequest(chat.path, chat.requestSerialize, String);
for (const size of [1, 1_000_000]) {
  stream.write('a'.repeat(size));
  console.log(`echoed ${(await once(stream, 'data'))[0].length}`);
}
console.log(`status ${(await once(stream.end(), 'status'))[0].code}`);
client.makeUnaryRequest(refuse.path, refuse.requestSerialize, String, 'order', (error) => {
  console.log(error?.message);
  client.close();
});
