// esbuild collects the style sheets that components import into main.css.
declare module '*.css';
