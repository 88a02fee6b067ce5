// All dialogs of the console.
import { html, nothing, render } from './vendor/lit-html.js';
import { toast } from './ui.js';

// The browser's Back and Forward change the page behind a dialog.
addEventListener('popstate', () => document.querySelectorAll('dialog').forEach((dialog) => dialog.close()));

/** Shows a dialog, which leaves the document when the result settles. use gets the element and a function that draws its form. */
async function withDialog(use) {
  const host = document.createElement('dialog');
  document.body.append(host);
  host.showModal();
  try {
    return await use(host, (what) => render(what, host));
  } finally {
    host.close();
    host.remove();
  }
}

/** Shows a text until it is closed. */
export const inform = (title, text) => withDialog((host, draw) => new Promise((closed) => {
  draw(html`<form method="dialog"><h2>${title}</h2>${text}<div class="actions"><button>Close</button></div></form>`);
  host.querySelector('textarea, button').focus();
  host.addEventListener('close', () => closed());
}));

/** What act throws in place of a change that loses something. If the user ticks the consent, act is called again with the plan. */
export class Loss extends Error {
  constructor(message, plan = true, consent = 'Delete these records') {
    super(message);
    this.plan = plan;
    this.consent = consent;
  }
}

/**
 * Asks before a change, carries it out, and says what happened. The rules are the same for all dialogs:
 * - The text is drawn once, so no refresh of the page touches what was typed. Typing replaces a prefilled first field.
 * - During the request the fields are locked, and Escape does nothing. Browsers close the dialog at a second Escape nevertheless, so a
 *   failure opens it again, and the result waits for the request.
 * - A failure stays in the dialog, which can be tried again.
 * - A Loss needs a tick, which holds only for the input that it was counted for.
 * @param {{title: string, text: any, button: string, danger?: boolean, lasting?: boolean,
 *   act: (form: FormData, accepted?: any) => Promise<string | void>}} change text may have form fields; act returns what to report, and
 *   accepted is the plan of a Loss; a lasting request goes on while Escape hides the dialog
 * @returns {Promise<boolean>} whether the change was made
 */
export const confirm = (change) => withDialog((host, draw) => new Promise((resolve) => {
  const { title, text, button, danger = false, lasting = false, act } = change;
  let busy = false;
  let failure;
  const show = () => draw(html`<form @submit=${submit}>
    <h2>${title}</h2>
    <fieldset class="text" ?disabled=${busy} @input=${withdrawLoss}>${text}</fieldset>
    ${failure ? html`<div class="notice bad" role="alert">${failure.message}</div>` : nothing}
    ${failure instanceof Loss ? html`<label class="check"><input type="checkbox" required> ${failure.consent}</label>` : nothing}
    <div class="actions">
      <button type="button" ?disabled=${busy} @click=${() => host.close()}>Cancel</button>
      <button class=${danger || failure instanceof Loss ? 'danger' : 'main'} ?disabled=${busy}>${busy ? 'Working…' : button}</button>
    </div>
  </form>`);

  function withdrawLoss() {
    if (failure instanceof Loss) failure = undefined;
    show();
  }

  async function submit(e) {
    e.preventDefault();
    const form = new FormData(e.target);
    const accepted = failure?.plan;
    const focused = document.activeElement;
    [busy, failure] = [true, undefined];
    show();
    try {
      const report = await act(form, accepted);
      if (report) toast(report);
      resolve(true);
    } catch (reason) {
      [busy, failure] = [false, reason];
      show();
      if (!host.open) host.showModal();
      focused.focus();
      host.querySelector('form > .actions').scrollIntoView({ block: 'nearest' });
    }
  }

  host.addEventListener('cancel', (e) => busy && !lasting && e.preventDefault());
  host.addEventListener('close', () => !busy && !host.open && resolve(false));
  show();
  const first = host.querySelector('input, select, textarea') ?? host.querySelector(danger ? '.actions button' : '.actions .main');
  first.focus();
  if (first.matches('input')) first.select();
}));
