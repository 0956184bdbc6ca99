// The same program as hello.py, for machines without Python.
import { connect } from 'nats';

const connection = await connect({ servers: process.argv[2] });
for await (const msg of connection.subscribe('actor.*.*.SayHello'))
  msg.respond(JSON.stringify({ message: `Hello ${msg.json().name} from node` }));
