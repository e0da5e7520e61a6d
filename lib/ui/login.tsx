/** The login page, which asks the user for an access token. */
import { useState } from "preact/hooks";

export function Login({ error, onToken }: { error: string; onToken: (token: string) => void }) {
  const [token, setToken] = useState("");
  return (
    <main class="login">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          onToken(token);
        }}
      >
        <h1>serf</h1>
        <label for="token">Agent RPC token</label>
        <input
          id="token"
          type="password"
          autocomplete="current-password"
          required
          autofocus
          value={token}
          onInput={(event) => setToken(event.currentTarget.value)}
        />
        <button type="submit">Open</button>
        <p class="error" role="alert">{error}</p>
      </form>
    </main>
  );
}
