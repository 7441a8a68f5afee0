const HOST_FLAG = /^(-h|--host(name)?|--server|host(name)?:?)$/;
/** Their last argument is a host. */
const CLIENT = /(^|\/)(curl|wget|ping|nslookup|getent)$/;

/** The words that stand where a host does. A service's name is often also that of a user or a program. */
export function hostsIn(test: readonly string[]): string[] {
  const commands = test
    .slice(1)
    .join(' ')
    .toLowerCase()
    .split(/[;&|>\n]/);
  return commands.flatMap((command) => {
    const words = command.split(/[\s"'`(),={}]+/).filter(Boolean);
    const hasClient = words.some((word) => CLIENT.test(word));
    return words.flatMap((word, index) => {
      const inAddress =
        /(?::\/\/(?:[^/@]*@)?|\/dev\/tcp\/)([\w.-]+)/.exec(word) ?? /^([\w.-]+):[\d$]/.exec(word);
      if (inAddress) return inAddress.slice(1);
      const [before = '', after] = [words[index - 1], words[index + 1]];
      const isHost = HOST_FLAG.test(before) || (after ? /^\d{2,5}$/.test(after) : hasClient);
      return isHost ? word.split('/', 1) : [];
    });
  });
}
