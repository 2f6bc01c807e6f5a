// The verifiers that senders of webhooks publish, with their default tolerance and the real clock.
//
// It is a program at home that answers /<sender> and /<sender>-<anything> with 200 or 400. For a message
// {sender, id, at, url, body} to /sign it returns the secret, and the headers with which that sender signs.

import { createHmac } from 'node:crypto';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { LinearWebhookClient } from '@linear/sdk/webhooks';
import { verify as verifyGitHub } from '@octokit/webhooks-methods';
import { Paddle } from '@paddle/paddle-node-sdk';
import bolt from '@slack/bolt';
import { Webhook as Standard } from 'standardwebhooks';
import Stripe from 'stripe';
import { Webhook as Svix } from 'svix';
import twilio from 'twilio';
import { schemes as known } from './schemes.mjs';

const schemes = {
  ...known,
  svix: {
    secret: known.standard.secret,
    sign({ id, at, body }) {
      return { 'svix-id': id, 'svix-timestamp': String(at), 'svix-signature': new Svix(this.secret).sign(id, new Date(at * 1000), body) };
    },
  },
  // The libraries of Paddle and Linear cannot sign.
  paddle: {
    secret: 'pdl_ntfset_holdmail',
    sign({ at, body }) {
      return { 'paddle-signature': `ts=${at};h1=${createHmac('sha256', this.secret).update(`${at}:${body}`).digest('hex')}` };
    },
  },
  linear: {
    secret: 'lin_wh_holdmail',
    sign({ body }) {
      return { 'linear-signature': createHmac('sha256', this.secret).update(body).digest('hex') };
    },
  },
};

// Each throws, or returns false, if it refuses a request.
const verifiers = {
  stripe: (secret, { headers }, body) => Stripe.webhooks.constructEvent(body, headers['stripe-signature'], secret),
  standard: (secret, { headers }, body) => new Standard(secret).verify(body, headers),
  svix: (secret, { headers }, body) => new Svix(secret).verify(body, headers),
  github: (secret, { headers }, body) => verifyGitHub(secret, body, headers['x-hub-signature-256']),
  paddle: (secret, { headers }, body) => new Paddle('unused').webhooks.isSignatureValid(body, secret, headers['paddle-signature']),
  linear: (secret, { headers }, body) => new LinearWebhookClient(secret).verify(Buffer.from(body), headers['linear-signature']),
  slack: (secret, { headers }, body) =>
    bolt.verifySlackRequest({
      signingSecret: secret,
      body,
      headers: { 'x-slack-signature': headers['x-slack-signature'], 'x-slack-request-timestamp': Number(headers['x-slack-request-timestamp']) },
    }),
  twilio: (secret, { headers, url }, body) =>
    twilio.validateRequest(secret, headers['x-twilio-signature'], `http://${headers.host}${url}`, Object.fromEntries(new URLSearchParams(body))),
};

createServer(async (request, response) => {
  const body = await text(request);
  const [, sender] = request.url.split(/[/?-]/);
  try {
    if (sender === 'sign') {
      const message = JSON.parse(body);
      const scheme = schemes[message.sender];
      response.end(JSON.stringify({ secret: scheme.secret, headers: await scheme.sign(message) }));
    } else if ((await verifiers[sender](schemes[sender].secret, request, body)) === false) {
      throw new Error('the signature is wrong');
    } else {
      response.end('verified');
    }
  } catch (err) {
    response.writeHead(400).end(err.message);
  }
}).listen(Number(process.env.PORT), '127.0.0.1');
