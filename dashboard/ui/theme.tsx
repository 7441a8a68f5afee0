// The choice between the system's colour scheme, light and dark.
const STORAGE_KEY = 'swarm-theme';

const storedTheme = () => localStorage.getItem(STORAGE_KEY) ?? 'system';

export function applyTheme(): void {
  document.documentElement.dataset['theme'] = storedTheme();
}

export function ThemeSelect() {
  const choose = (theme: string) => {
    localStorage.setItem(STORAGE_KEY, theme);
    applyTheme();
  };
  return (
    <select
      aria-label="Theme"
      class="wide-only"
      value={storedTheme()}
      onChange={(event) => choose(event.currentTarget.value)}
    >
      <option value="system">Auto</option>
      <option value="light">Light</option>
      <option value="dark">Dark</option>
    </select>
  );
}
