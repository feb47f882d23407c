# frozen_string_literal: true

threads 0, 5
port ENV.fetch('PORT', 3000)
environment 'production'
